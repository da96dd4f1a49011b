// @ts-nocheck: tests need no type annotations
/** Generated pages, compiled by each of Deno's transforms and read by a standard HTML parser. */
// Needs Deno: it runs `deno transpile`.
import { assert, assertEquals } from "@std/assert";
import { parseFragment } from "npm:parse5@8.0.0";
import { ifAllowed, IS_ALLOWED } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { isBooleanAttribute } from "../template/escaping.ts";
import { importJsx } from "./_test_compile.ts";
import { HOSTILE_TEXTS } from "./_test_texts.ts";

const PAGES = IS_SOAK ? 10_000 : 500;
const TYPES = IS_ALLOWED
  ? Deno.readTextFileSync(new URL("./html_elements.ts", import.meta.url))
  : "";

/** The standard's elements and attributes, as the types list them. */
const TAGS = [...TYPES.matchAll(/^ {2}(\w+): (?:Void)?Tag\b/gm)].map(([, name]) => name);
const ATTRIBUTES = [...new Set(TYPES.match(/(?<=[ "])[a-z][\w-]*(?="?: (?!Tag|Void))/g))];
const SPECIAL_TAGS = ["script", "style", "textarea", "title", "meta", "svg", "animate", "my-tag"];
const SPECIAL_ATTRIBUTES = [
  ...["style", "onclick", "onClick", "href", "srcdoc", "srcSet", "content", "to", "key", "ref"],
  ...["className", "httpEquiv", "readOnly", "viewBox", "strokeWidth", "xlinkHref", "xml:lang"],
  ...["hidden", "inert", "itemscope", "autofocus", "draggable", "aria-label", "data-userId"],
];
const LITERALS = HOSTILE_TEXTS.filter((text) => text.isWellFormed());
const VALUES = [
  "text",
  "text",
  "text",
  "yes",
  "no",
  "none",
  "zero",
  "safeJs('go()')",
  "({ text })",
];

const HEADER = `
  import { Fragment, safeCss, safeHtml, safeJs } from "library";
  const [yes, no, none, zero] = [true, false, null, 0];
  const Same = ({ children }) => children;
  const Later = async ({ children }) => <>{await children}</>;
  const Box = ({ children, ...rest }) => <div {...rest}>{children}</div>;`;

function generate(seed) {
  const below = randomIntegers(seed);
  const pick = (items) => items[below(items.length)];
  const some = (limit, make) => Array.from({ length: below(limit) }, make);
  const literal = () => `{${JSON.stringify(pick(LITERALS))}}`;

  const attribute = (name) =>
    pick([
      () => name === "key" ? "" : name,
      () => `${name}="a &amp; b"`,
      () => `${name}=${literal()}`,
      () => `${name}={${pick(["true", "false", /^on/.test(name) ? "zero" : "7", "null"])}}`,
      () => `${name}={${pick(VALUES)}}`,
      () => `${name}={text}`,
    ])();

  function element(depth, isInScript) {
    const tag = pick(pick([TAGS, TAGS, SPECIAL_TAGS, ["Same", "Later", "Box", "Fragment"]]));
    const names = some(4, () => pick(pick([ATTRIBUTES, SPECIAL_ATTRIBUTES])));
    // Two spellings of one attribute are a mistake, which the transforms resolve differently.
    const distinct = new Map(names.map((name) => [name.toLowerCase().slice(-3), name]));
    const attributes = [...distinct.values()].filter((name) => name !== "children").map((name) => {
      // A test below shows why a custom element gets the value of such a name in a spread.
      const needsSpread = tag === "my-tag" && isBooleanAttribute("input", name.toLowerCase());
      return needsSpread ? `{...{ ${name}: text }}` : attribute(name);
    });
    if (below(6) === 0) attributes.splice(below(3), 0, "{...{ lang: text }}");
    if (below(20) === 0) return `<${tag} ${attributes.join(" ")} children={text} />`;
    const content = children(depth + 1, isInScript || tag === "script");
    return `<${tag} ${attributes.join(" ")}>${content}</${tag}>`;
  }

  function children(depth, isInScript) {
    // A script refuses a list that has no code.
    const code = "safeJs(';')";
    const leaves = [
      () => "a &lt; 'b'",
      // A test below shows why a literal with markup is not a direct child.
      () => `<span>${literal()}</span>`,
      () => '{"go()"}',
      () => `{${pick(VALUES)}}`,
      () => isInScript ? `{[${code}, text, zero]}` : "{[text, zero]}",
      () => "{Promise.resolve(text)}",
      () => `{${pick(["safeHtml('<i></i>')", "safeCss('a{b:c}')", "safeJs(';a=')"])}}`,
    ];
    const branches = [
      () => element(depth, isInScript),
      () => element(depth, isInScript),
      () => `<>${children(depth + 1, isInScript)}</>`,
      () => `{yes && ${element(depth, isInScript)}}`,
    ];
    const list = some(4, () => pick(depth < 4 && below(2) === 0 ? branches : leaves)());
    return (isInScript && list.length > 1 ? `{${code}}` : "") + list.join("");
  }

  return `(text) => <div>${element(0)}${element(0)}</div>`;
}

/** Returns the tags and the names of their attributes, and fails on a value that could run. */
function structureOf(node) {
  for (const { name, value } of node.attrs ?? []) {
    if (name === "href") assert(!/^javascript:/i.test(value.replace(/\s/g, "")), value);
  }
  const children = (node.content ?? node).childNodes ?? [];
  return [
    node.nodeName,
    node.attrs?.map(({ name }) => name),
    children.filter(({ nodeName }) => nodeName !== "#text").map(structureOf),
  ];
}

ifAllowed.test("every transform gives the same page, whose structure no text changes", async () => {
  assert(TAGS.length > 100 && ATTRIBUTES.length > 100);
  const sources = Array.from({ length: PAGES }, (_, seed) => generate(seed));
  const module = `${HEADER}\nexport const pages = [\n${sources.join(",\n")}];`;
  const compiled = [];
  for (const transform of ["precompile", "react-jsx", "react-jsxdev"]) {
    compiled.push((await importJsx(module, transform)).pages);
  }

  for (const [seed, source] of sources.entries()) {
    let harmless;
    for (const text of HOSTILE_TEXTS) {
      const message = `seed ${seed}, text ${JSON.stringify(text)}: ${source}`;
      const [html, ...others] = await Promise.all(
        compiled.map((pages) => pages[seed](text).toHtml()),
      );
      assertEquals(others, [html, html], message);
      assert(!html.includes("[object "), message);

      const structure = structureOf(parseFragment(html));
      assertEquals(structure, harmless ??= structure, message);
    }
  }
});

ifAllowed.test("a known difference: `precompile` itself escapes a literal among a component's children", async () => {
  const source = `${HEADER}\nexport const page = <Same>{zero}{"'s list"}</Same>;`;
  assertEquals(String((await importJsx(source, "react-jsx")).page), "0&#39;s list");
  // Deno 2.9 passes "&#39;s list", which a runtime cannot tell from a user's text.
  assertEquals(String((await importJsx(source, "precompile")).page), "0&amp;#39;s list");
});

ifAllowed.test("a known difference: `precompile` makes text of a literal number in code", async () => {
  const source = `${HEADER}\nexport const page = <script>{7}</script>;`;
  assertEquals(String((await importJsx(source, "react-jsx")).page), "<script> 7 </script>");
  assertEquals(String((await importJsx(source, "precompile")).page), '<script>"7"</script>');
});

ifAllowed.test("a known difference: `precompile` keeps a line break in an attribute", async () => {
  const source = `${HEADER}\nexport const page = <p class="a\n  b" />;`;
  assertEquals(String((await importJsx(source, "react-jsx")).page), '<p class="a b"></p>');
  assertEquals(String((await importJsx(source, "precompile")).page), '<p class="a\n  b"></p>');
});

ifAllowed.test("`precompile` drops spaces and a custom element's values, as the manual says", async () => {
  const cases = [
    ["<b>Total: </b>", "<b>Total: </b>", "<b>Total:</b>"],
    ["<td>&nbsp;</td>", "<td>\u00a0</td>", "<td></td>"],
    ['<b>10{"\\u00a0"}</b>', "<b>10\u00a0</b>"],
    ['<Same><b>x</b>{"\\n"}<b>y</b></Same>', "<b>x</b>\n<b>y</b>", "<b>x</b><b>y</b>"],
    ["<Same><b>x</b>{newline}<b>y</b></Same>", "<b>x</b>\n<b>y</b>"],
    [
      "<my-tabs selected={name} />",
      '<my-tabs selected="a"></my-tabs>',
      "<my-tabs selected></my-tabs>",
    ],
    ['<my-tabs selected="a" />', '<my-tabs selected="a"></my-tabs>'],
  ];
  const module = `${HEADER} const [name, newline] = ["a", "\\n"];
    export const pages = [${cases.map(([source]) => source)}].map(String);`;
  assertEquals((await importJsx(module, "react-jsx")).pages, cases.map((row) => row[1]));
  assertEquals((await importJsx(module, "precompile")).pages, cases.map((row) => row.at(-1)));
});
