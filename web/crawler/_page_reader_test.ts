import { assertEquals, assertThrows } from "@std/assert";
import { PageReader } from "./_page_reader.ts";
import { parseSelector } from "./_selector.ts";
import { HtmlTokenizer } from "./html_tokenizer.ts";

/** Reads a page a character at a time. */
function read(html: string, selector = "none", robotsTag: string | null = null) {
  return new PageReader("http://a.test/", new Map([["it", parseSelector(selector)]]), 10).read(
    html,
    robotsTag,
  );
}

Deno.test("`PageReader` finds the title and links that a browser would", async () => {
  const { title, links } = await read(`<!DOCTYPE html><svg><title>icon</title><style/></svg>
    <title> A &amp;\r\n<b> &#x80;&notit; </title><title>second</title><a href=1?a&copy=2 href=no>
    <base href="/b/"><!-- <a href=no> --><script><!--<script></script><a href=no>--></script>
    <textarea><a href=no></textarea><a rel="ugc NOFOLLOW" href=no><IFRAME SRC = '2'></iframe>
    <meta http-equiv=refresh content="0; URL='3'"><a href="no`);
  assertEquals(title, "A & <b> €¬it;");
  assertEquals(links, ["1?a&copy=2", "2", "3"].map((path) => `http://a.test/b/${path}`));
  assertEquals((await read("<a href=1><meta name=robots content='noindex, nofollow'>")).links, []);
  assertEquals((await read("<a href=1>", "a", "none")).links, []);
  assertEquals((await read("<a href=1>", "a", "max-image-preview: none")).links.length, 1);
});

Deno.test("`PageReader` matches selectors where end tags are left out", async () => {
  const html = `<div id=m><p class="a price">1<br>2<script>x</script><p lang=en-GB>3<img src=i.png>
    <ul><li>4 <ul><li>5</ul><li class=prices>6<li>7</ul></div>
    <table><tr><td>8<td>9<tr><td>10</table>`;
  const expected = {
    ".price": ["1 2"],
    "#m > P": ["1 2", "3"],
    "li": ["4 5", "5", "6", "7"],
    "li li, script": ["x", "5"],
    "li:first-child + li": ["6"],
    "li ~ :not(.prices)": ["7"],
    "[lang|='en'] > [src$=png]@src": ["i.png"],
    "table > tbody > tr > td:nth-child(odd)": ["8", "10"],
    "p ul, #m > li, #m td": [],
  };
  for (const [selector, values] of Object.entries(expected)) {
    assertEquals((await read(html, selector)).data!.it, values, selector);
  }
  for (const selector of ["", "a >", "li:last-child", "a:has(b)", "[a", "a,,b", "a ".repeat(40)]) {
    assertThrows(() => parseSelector(selector), SyntaxError);
  }
});

Deno.test("`HtmlTokenizer` bounds values and attributes", () => {
  const sizes: number[] = [];
  const many = Array.from({ length: 1_000 }, (_, i) => `a${i}`).join(" ");
  new HtmlTokenizer({ startTag: (_, all) => sizes.push(all.size, all.get("x")!.length) })
    .end(`<a x="${"y".repeat(100_000)}" ${many}>`);
  assertEquals(sizes, [256, 65_536]);
});
