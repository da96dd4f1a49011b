import { assert, assertEquals } from "@std/assert";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { renderMarkdown } from "./markdown.ts";

const REPEATS = IS_SOAK ? 5_000 : 500;
const render = (text: string) => renderMarkdown(text, (path) => `/at/${path}`);

Deno.test("`renderMarkdown()` renders what READMEs are made of", () => {
  assertEquals(
    render("# A *b* `c`\n\ntext **bold** _it_ a_b_c\nmore ~~gone~~\n\nTitle\n=====\n"),
    "<h3>A <em>b</em> <code>c</code></h3>\n" +
      "<p>text <strong>bold</strong> <em>it</em> a_b_c\nmore <del>gone</del></p>\n<h3>Title</h3>",
  );
  assertEquals(
    render("- one\n- two\n  - deep\n\n1. first\n2. second"),
    "<ul><li>one</li><li>two\n<ul><li>deep</li></ul></li></ul>" +
      "\n<ol><li>first</li><li>second</li></ol>",
  );
  assertEquals(
    render("```ts\nlet a = `<b>`;\n\n```\n> quoted\n\n---"),
    '<pre class="value"><code>let a = `&lt;b&gt;`;\n</code></pre>\n' +
      "<blockquote><p>quoted</p></blockquote>\n<hr>",
  );
  assertEquals(
    render("| a | b |\n|---|:-:|\n| 1 | `x\\|y` |"),
    '<div class="table-wrap"><table><thead><tr><th>a</th><th>b</th></tr></thead>' +
      "<tbody><tr><td>1</td><td><code>x|y</code></td></tr></tbody></table></div>",
  );
  assertEquals(
    render("[notes](docs/a.md) [x](https://a.example/?b&c) https://b.example."),
    '<p><a href="/at/docs/a.md">notes</a> ' +
      '<a href="https://a.example/?b&amp;c" rel="noreferrer">x</a> ' +
      '<a href="https://b.example" rel="noreferrer">https://b.example</a>.</p>',
  );
});

Deno.test("`renderMarkdown()` lets no markup and no script through", () => {
  const hostile = [
    "<script>pwn()</script>",
    "<img src=x onerror=pwn()>",
    "[a](javascript:pwn())",
    '[a](x"onmouseover="pwn())',
    "[a](data:text/html,<script>pwn()</script>)",
    "![a<b>](javascript:pwn())",
    "`<img src=x onerror=pwn()>`",
    "# <svg/onload=pwn()>",
    "| <b onclick=pwn()> |\n|---|\n| <i onclick=pwn()> |",
    "<scr<script>ipt>pwn()</scr</script>ipt>",
    'https://a.example/"onmouseover=pwn()',
    "<https://a.example/'><img src=x onerror=pwn()>",
  ];
  for (const text of hostile) {
    const html = render(text);
    // Whatever looks like a tag is one of ours, without any handler.
    for (const [tag] of html.matchAll(/<[^>]*>/g)) {
      assert(
        /^<\/?(?:p|h\d|em|code|pre class="value"|a href="[^"<>]*"(?: rel="noreferrer")?|a|span class="muted"|span|table|thead|tbody|tr|th|td|div class="table-wrap"|div)>$/
          .test(tag),
        `${text} gives ${html}`,
      );
    }
    assert(!/href="(?:javascript|data):/i.test(html), html);
  }
});

Deno.test("`renderMarkdown()` takes no longer for a hostile text than for another", () => {
  const texts = ["*", "**a", "[", "[a](", "![", "`", "- ", "> ", "_a_", "|", "<!--", "<a ", "\\"];
  for (const part of texts) {
    for (const separator of ["", " ", "\n", "\n\n"]) {
      assert(render((part + separator).repeat(REPEATS)).length < 2_000_000, part);
    }
  }
  assert(render(`${"  ".repeat(50)}- a\n`.repeat(50)).length > 0);
});
