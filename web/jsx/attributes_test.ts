// @ts-nocheck: tests need no type annotations
/** The attributes in which JSX differs from the templates, since it cannot tell a literal. */
import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { escapeMarkup } from "../template/escaping.ts";
import { TemplateSet } from "../template/mod.ts";
import { jsxAttr, jsxTemplate } from "./jsx_runtime.ts";
import { createElement as h, safeJs, safeUrl } from "./mod.ts";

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
    "data:text/javascript,go()",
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

const BLOCKED = "about:invalid#blocked";
const SVG = "data:image/svg+xml;base64,PHN2Zy8+";

Deno.test("JSX and templates block only what can run code", () => {
  const cases = [
    ["a", "href", "webcal://shop.example/a.ics"],
    ["a", "href", "sms:112"],
    ["a", "href", "data:text/csv,a"],
    ["img", "src", "cid:logo"],
    ["img", "src", "data:image/png;base64,AA=="],
    ["img", "src", SVG],
    ["img", "srcset", `${SVG} 2x`],
    ["link", "href", SVG],
    ["td", "style", "text-align: right; background: url('/a.png')"],
    ["td", "style", "background: url(javascript:go())", "blocked"],
    ["a", "href", SVG, BLOCKED],
    ["a", "href", "data:image/svg", BLOCKED],
    ["iframe", "src", SVG, BLOCKED],
    ["iframe", "src", "data:text/html,a", BLOCKED],
    ["object", "data", "DATA:application/xhtml+xml,a", BLOCKED],
    ["script", "src", "data:,go()", BLOCKED],
  ];
  for (const [tag, name, value, expected = value] of cases) {
    const templates = new TemplateSet();
    templates.add("page", `<i style="top:0"></i><${tag} ${name}="{{.}}"></${tag}>`);
    for (const page of [String(h(tag, { [name]: value })), templates.render("page", value)]) {
      assertStringIncludes(page, `<${tag} ${name}="${escapeMarkup(expected)}">`);
    }
  }
});

Deno.test("JSX blocks a redirect in `<meta>` only if it can run code", () => {
  const cases = [["0; url=/home"], ["JavaScript: a guide"], ["0;URL='javascript:go()'", BLOCKED]];
  for (const [content, expected = content] of cases) {
    const metas = [
      h("meta", { content }),
      jsxTemplate(["<meta ", ">"], jsxAttr("content", content)),
    ];
    for (const meta of metas) assertEquals(String(meta), `<meta content="${expected}">`);
  }
});

Deno.test("A CSS value never adds a declaration, in a style object or a template", () => {
  const allowed = [
    "RGB(0 0 0 / 50%)",
    "var( --a, var(--b, red))",
    "calc((100% - 2px) * 3)",
    "[full] repeat(2, minmax(0, 1fr))",
    "url(/hero.png)",
    `url(${SVG})`,
    '"a;b", serif',
  ];
  const blocked = [
    "red; top: 0",
    "url(a);top:0",
    "url(javascript:go)",
    'url(a"b);top:0;")',
    'xurl(/*)"*/);top:0;"',
    '"a\\";top:0;"',
    '"a\n;top:0;"',
    "expression(a)",
    "u\\72l(a)",
    "rgb(1",
    "rgb(1))",
    "([)]",
    "rgb(1/*)",
    "rgb(1)}",
    "a/",
  ];
  const templates = new TemplateSet();
  templates.add("page", '<p style="color:{{.}}"></p>');
  for (const color of [...allowed, ...blocked]) {
    const expected = `color:${allowed.includes(color) ? color : "blocked"}`;
    assertWritten("p", "style", { color }, expected);
    assertEquals(templates.render("page", color), `<p style="${escapeMarkup(expected)}"></p>`);
  }
  assertWritten("p", "style", { mask: 'url("a (1).png")' }, 'mask:url("a (1).png")');
  assertEquals(String(h("style", null, '"</style>"')), "<style>blocked</style>");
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
