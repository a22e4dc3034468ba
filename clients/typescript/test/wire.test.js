import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import fc from "fast-check";
import { decode, frameFields, Kind, Known, State, Writer } from "../dist/wire.js";
import { encode } from "./support.js";

fc.configureGlobal({ seed: 20261226, numRuns: 300 });

const proto = readFileSync(new URL("../../../httpapi/wire/stream.proto", import.meta.url), "utf8")
  .replace(/\/\/.*/g, "")
  .replaceAll("map<string, string>", "repeated Entry") // as protobuf encodes a map
  .concat("message Entry {\nstring key = 1;\nstring value = 2;\n}");

// Returns the entries of a message or an enum in stream.proto, by name.
function declared(block) {
  const [, body] = new RegExp(`(?:message|enum) ${block} {([^}]*)}`).exec(proto);
  const entries = [...body.matchAll(/^\s*(repeated )?(?:(\S+) )?(\w+) = (\d+);/gm)];
  return new Map(
    entries.map(([, repeated, type, name, number]) => [
      name,
      { repeated: Boolean(repeated), type, number: Number(number) },
    ]),
  );
}

test("the tables agree with stream.proto", () => {
  const types = {
    int: ["bool", "int64", "uint64", "Kind", "Known", "State"],
    id: ["fixed64"],
    text: ["string", "bytes"],
    texts: ["string"],
  };
  const compare = (message, table) => {
    for (const [name, [number, type]] of Object.entries(table)) {
      const field = declared(message).get(name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
      assert.equal(field?.number, number, `number of ${message}.${name}`);
      assert.equal(
        field.repeated,
        type === "texts" || Boolean(type.repeated) || name === "sessions",
        `repetition of ${message}.${name}`,
      );
      if (type.repeated) compare(field.type, type.repeated);
      else assert(types[type].includes(field.type), `type of ${message}.${name}`);
    }
  };
  compare("Frame", frameFields);
  for (const [block, values] of Object.entries({ Kind, Known, State })) {
    for (const [name, number] of Object.entries(values)) assert.equal(declared(block).get(name)?.number, number, name);
  }
});

test("the codec agrees with the example in docs/reference/stream.md", () => {
  const requests = Buffer.concat([
    encode({ kind: Kind.HELLO, id: 1, client: "demo/1.0" }),
    encode({ kind: Kind.OPEN, id: 2, ttlMs: 30_000 }),
  ]);
  assert.equal(requests.toString("hex"), "0a0f0801100192010864656d6f2f312e30" + "0a080802100240b0ea01");
  const answer = Buffer.from("0a14082010021904d7e9521b6c0a3f40b0ea01a80176", "hex");
  assert.deepEqual(decode(answer), [
    { kind: Kind.OK, id: 2, session: "\x04\xd7\xe9\x52\x1b\x6c\x0a\x3f", ttlMs: 30_000, revision: 118 },
  ]);
});

const integers = fc
  .oneof(
    fc.maxSafeInteger(),
    fc.integer({ min: -300, max: 300 }),
    fc.constantFrom(2 ** 31, 2 ** 32, -(2 ** 32), 2 ** 53 - 1),
  )
  .filter(Boolean);
const texts = fc.string({ unit: "binary", minLength: 1, maxLength: 200, size: "max" });

function messages(table) {
  const list = (entries) => fc.array(entries, { minLength: 1, maxLength: 3 });
  const ids = fc.uint8Array({ minLength: 8, maxLength: 8 }).map((bytes) => String.fromCharCode(...bytes));
  const values = { int: integers, id: ids, text: texts, texts: list(texts) };
  const fields = Object.entries(table).map(([name, [, type]]) => [name, values[type] ?? list(messages(type.repeated))]);
  return fc.record(Object.fromEntries(fields), { requiredKeys: [], noNullPrototype: true });
}

// An independent encoder of varints.
function varint(value) {
  const bytes = [];
  let bits = BigInt.asUintN(64, BigInt(value));
  for (; bits > 127n; bits >>= 7n) bytes.push(Number(bits & 127n) | 128);
  return [...bytes, Number(bits)];
}

const batchOf = (bytes) => Buffer.from([0x0a, ...varint(bytes.length), ...bytes]);

test("decode returns the frames that encode has got", () => {
  const batches = fc.array(messages(frameFields), { maxLength: 3 });
  fc.assert(
    fc.property(batches, (frames) => assert.deepEqual(decode(Buffer.concat(frames.map(encode))), frames)),
    { numRuns: 100 },
  );
});

test("a text of any length is encoded whole, wherever it begins in the buffer", () => {
  const lengths = [1, 127, 128, 1365, 4090, 4096, 16_383, 16_384, 2 ** 21];
  for (const letter of ["a", "€"]) {
    for (const length of lengths) {
      const frames = [{ name: "b".repeat(4080) }, { name: `a${letter.repeat(length)}`, token: -1 }];
      const writer = new Writer();
      for (const frame of frames) writer.add(frame);
      assert.deepEqual(decode(writer.take()), frames);
    }
  }
});

test("a writer keeps the frames that are not taken, and none that it has rejected", () => {
  const writer = new Writer();
  const firstSize = writer.add({ id: 1 });
  assert.equal(writer.add({ id: 2, name: "too long" }, 10), 14);
  assert.throws(() => writer.add({ id: 3, names: 3 }), TypeError);
  writer.add({ id: 4 });
  const first = writer.take(firstSize);
  writer.add({ id: 5 });
  assert.deepEqual(decode(writer.take()), [{ id: 4 }, { id: 5 }]);
  assert.deepEqual(decode(first), [{ id: 1 }]);
  assert.equal(writer.length, 0);
});

test("integers are 64-bit varints", () => {
  fc.assert(fc.property(integers, (token) => assert.deepEqual(encode({ token }), batchOf([5 * 8, ...varint(token)]))));
});

test("decode skips unknown fields of each wire type", () => {
  const payloads = fc.oneof(
    fc.bigInt(0n, 2n ** 64n - 1n).map((value) => [0, varint(value)]),
    fc.uint8Array({ minLength: 8, maxLength: 8 }).map((bytes) => [1, bytes]),
    fc.uint8Array().map((bytes) => [2, [...varint(bytes.length), ...bytes]]),
    fc.uint8Array({ minLength: 4, maxLength: 4 }).map((bytes) => [5, bytes]),
  );
  fc.assert(
    fc.property(fc.integer({ min: 100, max: 2 ** 29 - 1 }), payloads, (number, [wireType, payload]) => {
      assert.deepEqual(decode(batchOf([8, Kind.OK, ...varint(number * 8 + wireType), ...payload, 16, 7])), [
        { kind: Kind.OK, id: 7 },
      ]);
    }),
  );
});

test("decode rejects a batch that is cut off", () => {
  fc.assert(
    fc.property(messages(frameFields), fc.nat(), (frame, at) => {
      const bytes = encode(frame);
      assert.throws(() => decode(bytes.subarray(0, 1 + (at % (bytes.length - 1)))), RangeError);
    }),
    { numRuns: 50 },
  );
});

test("decode ends for any bytes, with frames or a RangeError", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      try {
        return decode(batchOf(bytes)).length === 1;
      } catch (error) {
        return error instanceof RangeError;
      }
    }),
    { numRuns: 3000 },
  );
});
