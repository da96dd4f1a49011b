// @ts-nocheck: tests need no type annotations
/** The attributes in which JSX differs from the templates, since it cannot tell a literal. */
import { assertEquals, assertThrows } from "@std/assert";
import { escapeMarkup } from "../template/escaping.ts";
import { TemplateSet } from "../template/mod.ts";
import { jsxAttr, jsxTemplate } from "./jsx_runtime.ts";
import { createElement as h, safeCss, safeJs, safeUrl } from "./mod.ts";

function assertWritten(tag, name, value, expected = value) {
  assertEquals(
    String(h(tag, { [name]: value })),
    `<${tag} ${name}="${escapeMarkup(expected)}"></${tag}>`,
  );
}

const GUESSED = [
  ...["action", "icon", "image-url", "imgsrc", "src", "srcset", "url"]
    .map((name) => ["p", `data-${name}`]),
  ["iconify-icon", "icon"],
  ["my-button", "action"],
  ["a", ":href"],
  ["svg", "xmlns:dc"],
  ["p", "itemid"],
];

Deno.test("JSX keeps a value whose attribute only looks like a URL or a handler", () => {
  const values = ["click->todo#add", "mdi:home", "10:30", "50% (é)", "data:image/png;base64,AA"];
  for (const [tag, name] of GUESSED) for (const value of values) assertWritten(tag, name, value);
});

Deno.test("JSX blocks a scheme that runs code in such an attribute", () => {
  const values = [
    "javascript:go()",
    "\x01 JaVa\tScRiPt:go()",
    "vbscript:go",
    "data:,go()",
    "data:image/svg+xml,a",
  ];
  for (const [tag, name] of GUESSED) {
    for (const value of values) assertWritten(tag, name, value, "about:invalid#blocked");
    assertWritten(tag, name, safeUrl("javascript:go"), "javascript:go");
  }
  assertWritten("p", "data-srcset", "a.png 2x, javascript:go() 1x", "about:invalid#blocked");
});

Deno.test("JSX and templates keep commas in addresses, lists of addresses, and ordinary data", () => {
  const images = ["w_300,h_200/a.png 1x", "/a?rect=0,4,19,10 400w,/b 800w", "c_fill,ar_16:9/i.jpg"];
  const cases = [
    ...images.flatMap((value) => [["srcset", value], ["imagesrcset", value]]),
    ["srcset", "a.png, javascript:go() 2x", "a.png, about:invalid#blocked"],
    ["ping", "/a /b javascript:go()", "/a /b about:invalid#blocked"],
    ["usemap", "#my map"],
    ...["on-sale", "on-hand", "security", "during"].map((name) => [`data-${name}`, "data: 5 GB"]),
  ];
  const templates = new TemplateSet();
  for (const [index, [name, value, expected = value]] of cases.entries()) {
    assertWritten("a", name, value, expected);
    templates.add(`${index}`, `<a ${name}="{{.}}">`);
    assertEquals(templates.render(`${index}`, value), `<a ${name}="${expected}">`);
  }

  templates.add("parts", '<a srcset="{{.}} 2x" ping="/a?q={{.}} {{.}}">');
  assertEquals(templates.render("parts", "a,b"), '<a srcset="a,b 2x" ping="/a?q=a%2Cb a,b">');
});

Deno.test("JSX refuses an instant in an input for a local time", () => {
  const input = h("input", { type: "datetime-local", value: new Date(0) });
  assertThrows(() => String(input), TypeError, "give it a zone");
});

Deno.test("JSX guards the handlers that libraries run", () => {
  const names = [
    "data-on-click",
    "data-on:click",
    "data-onclick",
    "hx-on",
    "hx-on:click",
    "hx-on--load",
    "data-hx-on:click",
    "x-on:click",
    "v-on:click",
    "@click",
  ];
  for (const name of names) {
    assertWritten("p", name, "go()", '"go()"');
    assertWritten("p", name, safeJs("go()"), "go()");
  }
});

Deno.test("JSX takes `<meta content>` for a redirect only beside `http-equiv`", () => {
  const content = "3, 2, 1: go";
  const cases = [
    ["name", "description", content],
    ["http-equiv", "default-style", content],
    ["http-equiv", "Refresh", "blocked"],
    ["httpEquiv", "refresh", "blocked"],
  ];
  for (const [name, value, expected] of cases) {
    const metas = [
      h("meta", { [name]: value, content }),
      h("meta", { content, [name]: value }),
      jsxTemplate([`<meta content="${content}" ${name}="${value}">`]),
      jsxTemplate(["<meta ", " ", ">"], jsxAttr("content", content), jsxAttr(name, value)),
    ];
    for (const meta of metas) assertEquals(/content="(.*?)"/.exec(meta)[1], expected, name);
  }
});

Deno.test("JSX allows the CSS functions that only compute a value", () => {
  const allowed = [
    "rgb(1, 2, 3)",
    "RGB(0 0 0 / 50%)",
    "var(--fg)",
    "var( --a, var(--b, red))",
    "calc((100% - 2px) * 3)",
    "translateX(2px) rotate(1turn)",
    "linear-gradient(to right, #fff, oklch(0.5 0.1 20))",
    "repeat(2, minmax(0, 1fr))",
    "1 / 2",
  ];
  const blocked = [
    "url(//a)",
    "calc(url(a))",
    "var(--a, image-set(a))",
    "expression(a)",
    "attr(a)",
    "xrgb(1)",
    "érgb(1)",
    "u\\72l(a)",
    "(a)",
    "rgb(1",
    "rgb(1))",
    "rgb(1);top:0",
    "rgb(1/*)",
    "rgb('a')",
    "rgb(1)}",
    "--a",
    "a/",
    "/a",
    "calc(1</style>)",
  ];
  for (const color of [...allowed, ...blocked]) {
    const expected = allowed.includes(color) ? color : "blocked";
    assertWritten("p", "style", { color }, `color:${expected}`);
    assertEquals(
      String(h("style", null, safeCss("a{b:"), color)),
      `<style>a{b:${expected}</style>`,
    );
  }
});

Deno.test({
  name: "JSX writes Temporal's values in `datetime` as HTML defines it",
  ignore: typeof Temporal === "undefined",
  fn() {
    const zoned = Temporal.ZonedDateTime.from("2027-01-15T11:00:00.123456+01:00[Europe/Berlin]");
    assertWritten("time", "datetime", zoned, "2027-01-15T11:00:00.123+01:00");
    assertWritten("time", "datetime", zoned.toPlainDate().withCalendar("gregory"), "2027-01-15");
  },
});
