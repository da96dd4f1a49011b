// @ts-nocheck: tests need no type annotations
import { assertAlmostEquals, assertEquals, assertThrows } from "@std/assert";
import * as ml from "./mod.ts";

/** Returns a file as other programs write it: compact JSON, then the elements. */
function fileOf(header, body) {
  const text = new TextEncoder().encode(JSON.stringify(header));
  return Uint8Array.of(
    ...new Uint8Array(BigUint64Array.of(BigInt(text.length)).buffer),
    ...text,
    ...body,
  );
}

Deno.test("`decodeSafetensors()` reads unsigned integers", () => {
  for (const width of [1, 2, 4, 8]) {
    const a = { dtype: `U${width * 8}`, shape: [], data_offsets: [0, width] };
    const { tensors } = ml.decodeSafetensors(fileOf({ a }, new Uint8Array(width).with(-1, 128)));
    assertEquals(tensors.a.item(), 2 ** (width * 8 - 1));
  }
});

Deno.test("`decodeSafetensors()` reads a file that another program changed and gave our metadata", () => {
  const ours = ml.encodeSafetensors({ a: ml.Tensor.from([1]) }, { epoch: "3" });
  const header = JSON.parse(new TextDecoder().decode(ours.subarray(8, -4)));
  const theirs = fileOf(header, new Uint8Array(Float32Array.of(2).buffer));
  const { tensors, metadata } = ml.decodeSafetensors(theirs);
  assertEquals([tensors.a.toArray(), metadata], [[2], { epoch: "3" }]);
});

Deno.test("`encodeSafetensors()` refuses metadata that it would drop", () => {
  assertThrows(() => ml.encodeSafetensors({}, new Map([["a", "b"]])), TypeError, "plain object");
});

Deno.test("models of version 1 load", () => {
  const bytesOf = (base64) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  const trees = ml.BoostedTrees.load(
    bytesOf(
      "EAEAAAAAAAB7Il9fbWV0YWRhdGFfXyI6eyJraW5kIjoiQm9vc3RlZFRyZWVzIiwidmVyc2lvbiI6IjEiLCJzZXR0" +
        "aW5ncyI6IntcInRhc2tcIjpcInJlZ3Jlc3Npb25cIixcIndpZHRoXCI6MSxcInN0YXJ0XCI6WzAuNV19IiwiZ3Jv" +
        "dW5kd29yay5jcmMzMmMiOiI5MzkxMDQzMjgifSwicm9vdHMiOnsiZHR5cGUiOiJGMzIiLCJzaGFwZSI6WzFdLCJk" +
        "YXRhX29mZnNldHMiOlswLDRdfSwibm9kZXMiOnsiZHR5cGUiOiJGMzIiLCJzaGFwZSI6WzMsNF0sImRhdGFfb2Zm" +
        "c2V0cyI6WzQsNTJdfX0gIAAAAAAAAAAANDOjQAAAgD8AAAAAAACAv6uqqr4AAAAAAAAAAAAAgL+rqqo+AAAAAAAA" +
        "AAA=",
    ),
  );
  assertAlmostEquals(trees.predict([7]), 5 / 6);
  assertAlmostEquals(trees.predict([2]), 1 / 6);
  const linear = ml.LogisticRegression.load(
    bytesOf(
      "4AAAAAAAAAB7Il9fbWV0YWRhdGFfXyI6eyJraW5kIjoiTG9naXN0aWNSZWdyZXNzaW9uIiwidmVyc2lvbiI6IjEi" +
        "LCJzZXR0aW5ncyI6Int9IiwiZ3JvdW5kd29yay5jcmMzMmMiOiI0NjQzMjIwMCJ9LCJ3ZWlnaHQiOnsiZHR5cGUi" +
        "OiJGMzIiLCJzaGFwZSI6WzIsMV0sImRhdGFfb2Zmc2V0cyI6WzAsOF19LCJiaWFzIjp7ImR0eXBlIjoiRjMyIiwi" +
        "c2hhcGUiOlsyXSwiZGF0YV9vZmZzZXRzIjpbOCwxNl19fQVyVb4GclU+Uj2AP0Lnj78=",
    ),
  );
  assertEquals([linear.predict([7]), linear.predict([2])], [1, 0]);
  const clusters = ml.KMeans.load(
    bytesOf(
      "oAAAAAAAAAB7Il9fbWV0YWRhdGFfXyI6eyJraW5kIjoiS01lYW5zIiwidmVyc2lvbiI6IjEiLCJzZXR0aW5ncyI6" +
        "Int9IiwiZ3JvdW5kd29yay5jcmMzMmMiOiI3Mzg0MzMzNSJ9LCJjZW50ZXJzIjp7ImR0eXBlIjoiRjMyIiwic2hh" +
        "cGUiOlsyLDFdLCJkYXRhX29mZnNldHMiOlswLDhdfX0gICAgmpkJQczMzD8=",
    ),
  );
  assertEquals([clusters.predict([7]), clusters.predict([2])], [0, 1]);
  assertAlmostEquals(clusters.distance([2]), 0.4, 1e-6);
});

Deno.test("`decodeSafetensors()` reads both kinds of 16-bit floats", () => {
  const read = (dtype, ...words) => {
    const a = { dtype, shape: [words.length], data_offsets: [0, 2 * words.length] };
    const body = new Uint8Array(Uint16Array.from(words).buffer);
    return ml.decodeSafetensors(fileOf({ a }, body)).tensors.a.toArray();
  };
  assertEquals(
    read("F16", 0x3c00, 0xc100, 0x7bff, 1, 0xfc00, 0x7e00),
    [1, -2.5, 65_504, 2 ** -24, -Infinity, NaN],
  );
  assertEquals(read("BF16", 0x3f80, 0xc020, 0x7f80), [1, -2.5, Infinity]);
});

Deno.test("`decodeSafetensors()` names what is wrong with a header", () => {
  const entry = { dtype: "U8", shape: [2], data_offsets: [0, 2] };
  const cases = [
    [[], "the header is not an object"],
    [{ a: entry, __metadata__: { n: 1 } }, "the metadata must be strings"],
    [{ a: { ...entry, shape: [-1] } }, '"a" lacks a valid shape or range'],
    [{ a: { ...entry, data_offsets: [0] } }, '"a" lacks a valid shape or range'],
    [{ a: { ...entry, data_offsets: "02" } }, '"a" lacks a valid shape or range'],
    [{ a: { ...entry, dtype: "C64" } }, 'the unsupported type "C64"'],
    [{ a: { ...entry, shape: [1] } }, "2 bytes, which do not fit its shape"],
    [{ a: entry, b: entry }, '"b" leaves a gap or overlaps'],
    [{ a: { ...entry, shape: [3], data_offsets: [0, 3] } }, 'the file ends within "a"'],
    [{}, "bytes follow the last tensor"],
  ];
  for (const [header, reason] of cases) {
    assertThrows(() => ml.decodeSafetensors(fileOf(header, [1, 2])), ml.MlError, reason);
  }
});
