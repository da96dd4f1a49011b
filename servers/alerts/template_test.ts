// @ts-nocheck: tests need no type annotations
/** The usual templates are in `_test_cases.ts`, where promtool checks them too. */
import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { TemplateError } from "../../parser/go_template/internal.ts";
import { Template } from "./template.ts";

const CONTEXT = {
  timeMs: 90_000,
  externalLabels: [],
  externalUrl: "",
  query: () => Promise.resolve([]),
};
const expand = (source) => new Template(source).expand(["a", "b"], 5, CONTEXT);

Deno.test("Template has the functions of Prometheus 3, and compares integers with floats", async () => {
  const source =
    "{{ now }} {{ toDuration 3725.5 }} {{ ((now | toTime).Add (toDuration 30)).Unix }} " +
    '{{ urlQueryEscape "é " }} {{ gt $value 4 }} {{ with 0 }}a{{ else with 7 }}{{ . }}{{ end }}';
  assertEquals(await expand(source), "90 1h2m5.5s 120 %C3%A9+ true 7");
});

Deno.test("Template refuses malformed sources", () => {
  const cases = {
    "{{ $labels.a ": "action is not closed",
    "{{ if 1 }}": "has no {{end}}",
    "{{ end }}": "unexpected {{end}}",
    "{{ $label.a }}": 'undefined variable "$label"',
    "{{ if $a := 1 }}{{ end }}{{ $a }}": 'undefined variable "$a"',
    "{{ constructor }}": 'function "constructor" not defined',
    "{{ 1 | }}": "missing value",
    "{{ (1 }}": "parenthesis is not closed",
    "{{ $labels.a-b }}": 'unexpected "-"',
    "{{ break }}": "outside {{range}}",
    [`{{ ${"(".repeat(20_000)} }}`]: "nesting is deeper",
    ["{{ if 1 }}".repeat(20_000)]: "nesting is deeper",
  };
  for (const [source, reason] of Object.entries(cases)) {
    assertThrows(() => new Template(source), TemplateError, reason);
  }
});

Deno.test("Template gives a failure as its result, and bounds its work", async () => {
  const cases = {
    '{{ query "x" | first }}': "first() called on vector with no elements",
    "{{ .toString }}": "can't evaluate field toString",
    "{{ humanize $labels.a }}": '"b" is not a number',
    "{{ toUpper }}": "wrong number of args",
    '{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}': "maximum template depth",
    "{{ range 9999 }}{{ range 9999 }}{{ end }}{{ end }}": "steps",
    '{{ $a := "a" }}{{ range 99 }}{{ $a = print $a $a }}{{ end }}': "longer than 1 MiB",
  };
  for (const [source, reason] of Object.entries(cases)) {
    assertStringIncludes(await expand(source), reason);
  }
});
