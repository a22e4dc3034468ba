// Compiles the TypeScript client in the directory of the argument. Prints its exports, their public properties, and
// the number of arguments that each call requires.
const { createRequire } = require("node:module");
const path = require("node:path");

const dir = process.argv[2];
const ts = createRequire(path.join(dir, "package.json"))("typescript");
const config = ts.getParsedCommandLineOfConfigFile(path.join(dir, "tsconfig.json"), { declaration: false }, ts.sys);
const program = ts.createProgram(config.fileNames, config.options);
const checker = program.getTypeChecker();

function isPublic(property) {
  const declaration = property.declarations?.[0];
  return (
    declaration !== undefined &&
    !program.isSourceFileDefaultLibrary(declaration.getSourceFile()) &&
    !property.name.startsWith("#") &&
    !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) &&
    !property.getJsDocTags().some((tag) => tag.name === "internal")
  );
}

function printCalls(name, type) {
  for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
    const required = signature.parameters.filter((p) => !checker.isOptionalParameter(p.valueDeclaration));
    console.log(`${name}, with ${required.length} required arguments`);
    signature.parameters.forEach((_, i) => console.log(`${name}, with argument ${i + 1}`));
  }
}

for (const file of ["index.ts", "testing.ts"]) {
  const source = program.getSourceFile(path.join(dir, "src", file));
  for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(source))) {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const name = `${file}: ${exported.name}`;
    console.log(name);
    printCalls(name, checker.getTypeOfSymbol(symbol));
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    for (const property of (type.isUnion() ? type.types : [type]).flatMap((t) => t.getProperties()).filter(isPublic)) {
      const member = `${name}.${checker.symbolToString(property)}`;
      console.log(member);
      printCalls(member, checker.getTypeOfSymbol(property));
    }
  }
}
program.emit();
