// @ts-nocheck: tests need no type annotations
// Needs Deno: each warning comes once in a process, so it starts one.
import { assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const HEADER = `
  import { createElement as h, safeCss, safeJs } from "${import.meta.resolve("./mod.ts")}";
  process.emitWarning = (message, { code }) => console.log(code, message);`;

/** Renders an element twice, and returns the warnings. */
async function warningsOf(element) {
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", ...STD_FLAGS, `${HEADER} String(${element}); String(${element});`],
  }).output();
  assertEquals(new TextDecoder().decode(stderr), "");
  return new TextDecoder().decode(stdout).split("\n").slice(0, -1);
}

ifAllowed.test("JSX warns once of a value that it replaces, with the remedy", async () => {
  const cases = [
    ['h("a", { href: "javascript:go" })', "safeUrl()"],
    ['h("a", { "data-url": "javascript:go()" })', "safeUrl()"],
    ['h("img", { srcset: "a.png 1x, javascript:go 2x" })', "safeSrcset()"],
    ['h("meta", { content: "0; url=javascript:go", "http-equiv": "refresh" })', "safeUrl()"],
    ['h("set", { to: "javascript:go()" })', "safeUrl()"],
    ['h("p", { style: "top: expression(go())" })', "safeCss()"],
    ['h("p", { style: { background: "red; top: 0" } })', "safeCss()"],
    ['h("style", null, "p { margin: 0 }")', "safeCss()"],
    ['h("style", null, safeCss("p{background:url("), "javascript:go", safeCss(")}"))', "safeUrl()"],
    ['h("p", { "hx-on:click": "go()" })', "safeJs()"],
    ['h("p", { "a b": 1 })', "name"],
  ];
  for (const [element, remedy] of cases) {
    const warnings = await warningsOf(element);
    assertEquals(
      warnings.map((line) => line.startsWith("GROUNDWORK_JSX_BLOCKED") && line.includes(remedy)),
      [true],
      element,
    );
  }
});

ifAllowed.test("JSX does not warn of a value that it keeps", async () => {
  const props =
    '{ href: "blocked", style: { a: "blocked", b: "var(--b)" }, onclick: safeJs("f()") }';
  assertEquals(await warningsOf(`h("a", ${props})`), []);
});
