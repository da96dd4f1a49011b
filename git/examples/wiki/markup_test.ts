import { assertEquals } from "@std/assert";
import { renderMarkup } from "./markup.ts";

const htmlOf = (text: string) => renderMarkup(text).html;

Deno.test("`renderMarkup()` renders headings and paragraphs", () => {
  assertEquals(
    htmlOf("# Title\r\none\ntwo\n \n#three\n### Part *1*\n####### seven"),
    "<h1>Title</h1>\n<p>one\ntwo</p>\n<p>#three</p>\n<h3>Part <em>1</em></h3>\n<p>####### seven</p>",
  );
  assertEquals(htmlOf(""), "");
});

Deno.test("`renderMarkup()` renders emphasis, and leaves other stars as they are", () => {
  const cases = [
    ["*a* **b**", "<em>a</em> <strong>b</strong>"],
    ["***a***", "<strong><em>a</em></strong>"],
    ["*a **b** c*", "<em>a <strong>b</strong> c</em>"],
    ["2 * 3 * 4", "2 * 3 * 4"],
    ["*a\nb*", "*a\nb*"],
    ["\\*a\\* *b\\*c* \\[[d]]", "*a* <em>b*c</em> [[d]]"],
  ] as const;
  for (const [text, html] of cases) assertEquals(htmlOf(text), `<p>${html}</p>`);
});

Deno.test("`renderMarkup()` lists each linked page once", () => {
  assertEquals(renderMarkup("[[TCP/IP]] *[[ Café | a b ]]* [[TCP/IP|]]"), {
    html: '<p><a href="/pages/TCP%2FIP">TCP/IP</a> <em><a href="/pages/Caf%C3%A9">a b</a></em> ' +
      '<a href="/pages/TCP%2FIP">TCP/IP</a></p>',
    links: ["TCP/IP", "Café"],
    diagnostics: [],
  });
});

Deno.test("`renderMarkup()` keeps the author's text as text", () => {
  assertEquals(
    renderMarkup('# <i>\n[[a"b|<b>]] & [[<u>', (page) => `/${page}`).html,
    '<h1>&lt;i&gt;</h1>\n<p><a href="/a&quot;b">&lt;b&gt;</a> &amp; [[&lt;u&gt;</p>',
  );
  assertEquals(htmlOf("[[\ud800]]"), '<p><a href="/pages/%EF%BF%BD">\ud800</a></p>');
});

Deno.test("`renderMarkup()` loses only the link that is left open", () => {
  const { links, diagnostics } = renderMarkup("[[]]*🙂 [[X\n[[A]] ]] [[Y [[B]]");
  assertEquals(links, ["A", "B"]);
  assertEquals(
    diagnostics.map(({ message, range: { start, end } }) =>
      `${start.line}:${start.character}-${end.line}:${end.character} ${message}`
    ),
    [
      "0:0-0:4 expected a page",
      "0:8-0:11 expected ']]', found the end of the line",
      "1:9-1:13 expected ']]', found '[['",
    ],
  );
});

Deno.test("`renderMarkup()` renders a page at every keystroke", () => {
  const line = "## **a *[[B|c]]* d** \\* [[E]]";
  for (let length = 0; length <= line.length; length++) {
    const { links, diagnostics } = renderMarkup(`${line.slice(0, length)}\n[[Last]]`);
    assertEquals(links.at(-1), "Last");
    assertEquals(diagnostics.filter(({ range }) => range.end.line > 0), []);
  }
});

Deno.test("`renderMarkup()` takes a long line of open marks", () => {
  for (const mark of ["*a ", "**a ", "[[a "]) {
    const text = mark.repeat(10_000).trim();
    assertEquals(htmlOf(text), `<p>${text}</p>`);
  }
});
