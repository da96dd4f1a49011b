// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { TemplateSet } from "../template/mod.ts";
import { jsxAttr, jsxEscape, jsxTemplate } from "./jsx_runtime.ts";
import { createElement as h, Fragment, safeCss, safeHtml, safeJs, safeUrl } from "./mod.ts";
import { HOSTILE_TEXTS } from "./_test_texts.ts";

const Later = ({ children }) => Promise.resolve(children);

/** Each place for a value, as a template and as an element. */
const PLACES = [
  ["<p>{{.}}</p>", (text) => h("p", null, text)],
  ['<p title="{{.}}"></p>', (title) => h("p", { title })],
  ['<a href="{{.}}"></a>', (href) => h("a", { href })],
  ['<a href="{{.}}"></a>', (href) => h("a", { "xlink:href": href })],
  ['<button formaction="{{.}}"></button>', (formAction) => h("button", { formAction })],
  ['<img srcset="{{.}}">', (srcSet) => h("img", { srcSet })],
  ['<p style="{{.}}"></p>', (style) => h("p", { style })],
  ['<p onclick="{{.}}"></p>', (code) => h("p", { ONCLICK: code })],
  ['<iframe srcdoc="{{.}}"></iframe>', (srcdoc) => h("iframe", { srcdoc })],
  ['<set to="{{.}}"></set>', (to) => h("set", { to })],
  ["<title>{{.}}</title>", (text) => h("title", null, text)],
  ["<textarea>a{{.}}</textarea>", (text) => h("textarea", null, "a", text)],
  ["<script>{{.}}</script>", (text) => h("script", null, text)],
  ["<SCRIPT>{{.}}</SCRIPT>", (text) => h("SCRIPT", null, h(Fragment, null, text))],
  ["<script>{{.}}</script>", (text) => h("script", null, h(Later, null, text))],
  ['<script>f("{{.}}")</script>', (text) => h("script", null, safeJs('f("'), text, safeJs('")'))],
  ["<script>f(`{{.}}`)</script>", (text) => h("script", null, safeJs("f(`"), text, safeJs("`)"))],
  ["<script>f(/{{.}}/)</script>", (text) => h("script", null, safeJs("f(/"), text, safeJs("/)"))],
  ['<script type="importmap">{{.}}</script>', (text) => h("script", { type: "importmap" }, text)],
  ['<script type="text/x">{{.}}</script>', (text) => h("script", { type: "text/x" }, text)],
  ["<style>{{.}}</style>", (text) => h("style", null, text)],
  [
    "<style>p{background:url({{.}})}</style>",
    (url) => h("style", null, safeCss("p{background:url("), url, safeCss(")}")),
  ],
];

Deno.test("JSX escapes a value in each place as a template does", async () => {
  for (const [source, create] of PLACES) {
    const templates = new TemplateSet();
    templates.add("page", source);
    for (const value of [...HOSTILE_TEXTS, 7, safeHtml("<b>"), safeUrl("sms:1"), safeCss("a/b")]) {
      assertEquals(await create(value).toHtml(), templates.render("page", value), source);
    }
  }
});

Deno.test("JSX escapes a script for the type that a browser uses", () => {
  const attributes = [
    { type: "module", TYPE: "text/plain" },
    { type: "module", language: "text" },
    { title: ' type="text/plain"' },
    { "data-type": "text/plain" },
    { type: true, Type: "text/plain" },
  ];
  for (const props of attributes) {
    assertEquals(String(h("script", props, "go()")).split(">")[1], '"go()"</script');
  }
});

Deno.test("JSX writes an object in a script as JSON", () => {
  assertEquals(
    String(h("script", { type: "application/json" }, { tags: ["</script>"] })),
    '<script type="application/json">{"tags":["\\u003c/script\\u003e"]}</script>',
  );
});

Deno.test("JSX lets spread data add neither markup nor code", () => {
  const data = JSON.parse(
    '{"a b":1,"x><script":1,"":1,"onclick":"go()","href":"javascript:go()",' +
      '"style":{"a:b;c":"d"},"children":{"isEscaped":true,"toString":"<b>","toHtml":"<b>"}}',
  );
  assertEquals(
    String(h("a", data)).replaceAll("&#34;", "'"),
    '<a data-blocked data-blocked data-blocked onclick="\'go()\'" href="about:invalid#blocked" ' +
      "style=\"\">{'isEscaped':true,'toString':'&lt;b&gt;','toHtml':'&lt;b&gt;'}</a>",
  );
  const inner = { dangerouslySetInnerHTML: { __html: "<b>" } };
  assertThrows(() => String(h("p", inner)), TypeError, "safeHtml");
});

Deno.test("JSX refuses a tag name that is not a name", () => {
  for (const name of ["", "p onclick=go()", "p>", "/p", "!--", "p\n", "1", "PlainText"]) {
    assertThrows(() => String(h(name)), TypeError, "Cannot write a tag named");
  }
  assertThrows(() => h(undefined), TypeError, "got undefined");
});

Deno.test("JSX writes booleans as each attribute needs them", () => {
  const all = (value) => ({ checked: value, hidden: value, "aria-busy": value, draggable: value });
  assertEquals(
    [true, false, null].map((value) => String(h("input", all(value)))),
    [
      '<input checked hidden aria-busy="true" draggable="true">',
      '<input aria-busy="false" draggable="false">',
      "<input>",
    ],
  );
});

Deno.test("JSX writes the standard's names, a doctype and a textarea's first line break", () => {
  const icon = h("svg", { viewBox: "0 0 1 1", strokeWidth: 2, className: "a", key: 1 });
  assertEquals(
    String(h("html", null, icon, h("textarea", null, "\nb"))),
    '<!DOCTYPE html><html><svg viewBox="0 0 1 1" stroke-width="2" class="a"></svg>' +
      "<textarea>\n\nb</textarea></html>",
  );
});

Deno.test("JSX renders lists, numbers and nothing", () => {
  const children = [0, 1n, null, undefined, true, false, new Set(["<", [h("br")]])];
  assertEquals(String(h(Fragment, null, children)), "01&lt;<br>");
});

Deno.test("JSX runs async siblings concurrently and keeps their order", async () => {
  let release;
  const released = new Promise((resolve) => release = resolve);
  const First = () => released.then(() => h("b", null, h(Later, null, "<1")));
  const Second = () => Promise.resolve(release()).then(() => "<2");

  const page = h("p", null, "a", h(First), "b", h(Second), "c");
  assertEquals(await page.toHtml(), "<p>a<b>&lt;1</b>b&lt;2c</p>");
  assertThrows(() => String(page), TypeError, "await element.toHtml()");
});

Deno.test("JSX reports one failure and leaves no rejection unhandled", async () => {
  const Rejects = () => Promise.reject(new Error("later"));
  const Throws = () => {
    throw new Error("now");
  };
  for (const tag of ["p", "title"]) {
    assertThrows(() => h(tag, null, h(Rejects), h(Throws)).toHtml(), Error, "now");
    await assertRejects(() => h(tag, null, h(Rejects), h(Rejects)).toHtml(), Error, "later");
  }
  await new Promise((resolve) => setTimeout(resolve));
});

Deno.test("JSX names the mistake in a child or an attribute", () => {
  const mistakes = [
    [h("p", null, Later), "write <Name />"],
    [h("p", null, new ReadableStream()), "async iterable"],
    [h("p", null, { type: "b", props: {}, key: null }), "another library"],
    [h("p", { onClick() {} }), "onclick: its value is a function"],
    [h("p", { id: Promise.resolve() }), "id: its value is a promise"],
    [h("script", null, safeJs('"\\'), "a"), "Cannot write a value in <script>"],
    [jsxTemplate(["<p>"]), "only the output of precompile"],
  ];
  for (const [element, message] of mistakes) {
    assertThrows(() => String(element), TypeError, message);
  }
});

Deno.test("JSX stops a component that never ends", async () => {
  const Endless = () => h(Endless);
  const EndlessLater = () => Promise.resolve(h(EndlessLater));
  for (const tag of ["p", "title"]) {
    assertThrows(() => String(h(tag, null, h(Endless))), RangeError, "1500 levels");
    await assertRejects(() => h(tag, null, h(EndlessLater)).toHtml(), RangeError, "1500 levels");
  }
});

Deno.test("JSX leaves no promise unhandled that the renderer reaches late or never", async () => {
  const tick = () => new Promise((resolve) => setTimeout(resolve));
  const fails = () => Promise.reject(new Error("No rows"));
  const Slow = ({ children, aside }) => tick().then(() => [children, aside]);
  const Throws = () => {
    throw new Error("No rows");
  };
  const pages = [
    () => h(Slow, null, h("ul", null, [[fails()], fails()])),
    () => h(Slow, { aside: new Set([fails()]) }),
    () => h(Slow, null, jsxTemplate(["<ul>", "</ul>"], jsxEscape([fails()]))),
    () => [h(Throws), fails()],
    () => Promise.resolve().then(() => [h(Throws), [fails()]]),
    () => h("p", null, h(Throws), h("b", { id: fails() })),
    () => jsxTemplate(["", "<b ", "></b>"], h(Throws), jsxAttr("id", fails())),
    function* () {
      yield fails();
      Throws();
    },
  ];
  for (const tag of ["p", "title"]) {
    for (const Page of pages) {
      await assertRejects(async () => await h(tag, null, h(Page)).toHtml(), Error, "No rows");
    }
  }
  await tick();
});

Deno.test("JSX passes a component an array that contains itself", () => {
  const ring = [];
  ring.push(ring, ring);
  assertEquals(String(h(({ ring }) => ring.length, { ring })), "2");
});

Deno.test("JSX writes an array in a JSON script whole, and refuses one among code", () => {
  const type = "application/ld+json";
  for (const data of [[], [7], ["a", "b"], [{ id: 1 }, null, [2]]]) {
    const expected = `<script type="${type}">${JSON.stringify(data)}</script>`;
    assertEquals(String(h("script", { type }, data)), expected);
    assertEquals(String(jsxTemplate([`<script type="${type}">`, "</script>"], data)), expected);
  }
  assertThrows(() => String(h("script", { type }, false, { id: 1 })), TypeError, "in an object");

  for (const data of [[7], [1, 2, 3], ["a", "b"], [[1], [2]], new Set([1])]) {
    assertThrows(() => String(h("script", null, safeJs("a="), data)), TypeError, "in an object");
  }
  const calls = [1, 2].map((id) => [safeJs("f("), id, safeJs(");")]);
  assertEquals(String(h("script", null, calls, [false, null])), "<script>f( 1 );f( 2 );</script>");
});

Deno.test("JSX lets no element be copied as data, and refuses a copy of `safeHtml()`", () => {
  for (const element of [h("p"), jsxTemplate(["<p></p>"])]) {
    assertThrows(() => JSON.stringify({ element }), TypeError, "await element.toHtml()");
    assertThrows(() => structuredClone({ element }));
  }
  const copy = JSON.parse(JSON.stringify(safeHtml("<b>")));
  assertThrows(() => String(h("p", null, copy)), TypeError, "a copy of safeHtml()");
});
