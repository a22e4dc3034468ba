import ast
import graphlib

from support import PROJECT


def imports(file):
    """Return the package's modules that a file imports anywhere, also in functions or only for types."""
    found = set()
    for node in ast.walk(ast.parse(file.read_text())):
        if isinstance(node, ast.ImportFrom) and node.level:
            found |= {node.module} if node.module else {each.name for each in node.names}
    return found


def test_the_modules_import_each_other_in_no_circle():
    graph = {file.stem: imports(file) for file in (PROJECT / "src/lockkeeper").glob("*.py")}
    order = list(graphlib.TopologicalSorter(graph).static_order())  # raises CycleError
    layers = ["_session", "_engine", "_core", "_contender"]
    assert sorted(layers, key=order.index) == layers
