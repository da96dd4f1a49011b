// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Settings, toTree } from "../common/yaml/settings.ts";
import { toLabelList, toLabelObject } from "./internal.ts";
import { readRelabeller } from "./relabel.ts";

Deno.test("Each relabelling action does what Prometheus documents", () => {
  const given = { a: "Foo", b: "x\ny", c: "baz" };
  const cases = [
    ["source_labels: [a, none, c], target_label: d", { ...given, d: "Foo;;baz" }],
    ["source_labels: [none], target_label: a", { b: "x\ny", c: "baz" }],
    ["source_labels: [a], regex: Fo, target_label: a, replacement: no", given],
    ["source_labels: [c], regex: 'b|(?P<r>b(.*))', target_label: $2, replacement: '${r}!'", {
      ...given,
      az: "baz!",
    }],
    ["source_labels: [b], regex: x.y, action: keep", given],
    ["source_labels: [b], regex: x, action: keep", undefined],
    ["source_labels: [c], regex: b.*, action: Drop", undefined],
    ["source_labels: [a], target_label: c, action: keepequal", undefined],
    ["source_labels: [a], target_label: c, action: dropequal", given],
    ["source_labels: [c], target_label: d, modulus: 1000, action: hashmod", { ...given, d: "976" }],
    ["regex: (a|c), replacement: x_$1, action: labelmap", { ...given, x_a: "Foo", x_c: "baz" }],
    ["regex: a|b, action: labeldrop", { c: "baz" }],
    ["regex: a, action: labelkeep", { a: "Foo" }],
    ["source_labels: [a], target_label: a, action: lowercase", { ...given, a: "foo" }],
    ["source_labels: [a], target_label: a, action: uppercase", { ...given, a: "FOO" }],
  ];
  for (const [step, expected] of cases) {
    const settings = new Settings(toTree(`steps: [{ ${step} }]`, ""), ["steps"], {
      name: "",
      folder: "",
    });
    const labels = readRelabeller(settings, "steps")(toLabelList(given));
    assertEquals(labels && toLabelObject(labels), expected, step);
  }
});
