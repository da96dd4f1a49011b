// @ts-nocheck: tests need no type annotations
/**
 * Chromium reads back what JSX and templates have written. The elements, attributes and their kinds
 * come from packages that list the HTML standard's index, and the CSS properties from the browser.
 */
import { assertEquals } from "@std/assert";
import { htmlElementAttributes } from "npm:html-element-attributes@3.5.0";
import { urlAttributes } from "npm:html-url-attributes@3.0.1";
import { find, html } from "npm:property-information@7.2.0";
import { Random } from "../../_internal/random.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { TemplateSet } from "../template/mod.ts";
import { VOID_ELEMENTS } from "./_names.ts";
import { HOSTILE_TEXTS } from "./_test_texts.ts";
import { jsxAttr, jsxEscape, jsxTemplate } from "./jsx_runtime.ts";
import { createElement as h } from "./mod.ts";

const executable = findChromium();
const BLOCKED = "about:invalid#blocked";

const TEXTS = ["a b", " \"<é&amp;>' ", "data: 5 GB", "10:30", "a,b;c", "#my map", "\nfirst", "50%"];
const URLS = ["/a?b=1&c=2#d", "https://a.example/w_3,h_2/a.png", "c_fill,ar_16:9/i.jpg", "tel:1"];
const CODE_URLS = ["javascript:go()", "JaVaScRiPt:go()", "data:text/html,a"];

/** A fragment cannot hold these elements. */
const NOT_IN_FRAGMENT = ["*", "html", "head", "body", "frame", "frameset"];
/** The manual has rules of their own for these. The others are obsolete addresses. */
const SPECIAL =
  /^(?:style|srcdoc|http-equiv|archive|background|classid|codebase|longdesc|profile)$/;
/** These are obsolete, and `true` and `false` are their only values in JSX's types. */
const OBSOLETE_BOOLEAN =
  /^(?:allow(?:payment|user).*|compact|declare|no(?:href|resize|shade|wrap)|typemustmatch)$/;

const ELEMENTS = Object.keys(htmlElementAttributes).filter((tag) => !NOT_IN_FRAGMENT.includes(tag));
const PAIRS = [
  ...ELEMENTS.flatMap((tag) => htmlElementAttributes[tag].map((name) => [tag, name])),
  ...htmlElementAttributes["*"].map((name) => ["p", name]),
  ...["on-sale", "on-hand", "security", "during", "online"].map((name) => ["p", `data-${name}`]),
  ...["selected", "loop", "open", "default"].map((name) => ["my-tabs", name]),
].filter(([tag, name]) =>
  !SPECIAL.test(name) && !(tag === "script" && /^(?:type|language)$/.test(name)) &&
  !(tag === "meta" && name === "content")
);

/** Returns a value, and the attribute's text in the browser: `null` if it is absent. */
function drawValue(random, tag, name) {
  const info = find(html, name);
  const drawUrl = () => {
    const url = random.pick([...URLS, ...CODE_URLS]);
    return [url, URLS.includes(url) ? url : BLOCKED];
  };
  const drawList = (suffix, separator) => {
    const drawn = [drawUrl(), drawUrl()];
    return [
      drawn.map(([url]) => url + suffix).join(separator),
      drawn.map(([, url]) => url === BLOCKED ? url : url + suffix).join(separator),
    ];
  };

  if (info.boolean && tag !== "my-tabs") {
    const value = random.pick(OBSOLETE_BOOLEAN.test(name) ? [true, false] : [true, false, 0, 1]);
    return [value, value ? "" : null];
  }
  if (info.booleanish && name !== "scrolling" && random.chance(0.5)) {
    return random.pick([[true, "true"], [false, "false"]]);
  }
  if (name.endsWith("srcset")) return drawList(" 2x", random.pick([",", ", "]));
  if (name === "ping") return drawList("", " ");
  if (Object.hasOwn(urlAttributes, info.property)) return drawUrl();

  const value = info.number ? random.below(100) : random.pick(TEXTS);
  return [value, String(value)];
}

function renderTemplate(source, value) {
  const templates = new TemplateSet();
  templates.add("page", source);
  return templates.render("page", value);
}

/** Each case has markup, an expression of its element `e`, and that expression's value. */
function attributeCases(random) {
  return PAIRS.flatMap(([tag, name]) => {
    const [value, expected] = drawValue(random, tag, name);
    const pages = [String(h(tag, { [name]: value }))];
    if (typeof value === "string") {
      pages.push(
        String(
          jsxTemplate(
            [`<${tag} `, VOID_ELEMENTS.has(tag) ? ">" : `></${tag}>`],
            jsxAttr(name, value),
          ),
        ),
        renderTemplate(`<${tag} ${name}="{{.}}"></${tag}>`, value),
      );
    }
    return pages.map((page) => [page, `e.getAttribute("${name}")`, expected]);
  });
}

function contentCases(random) {
  return ["pre", "textarea", "listing", "p", "title"].flatMap((tag) =>
    ["\nfirst", "\n\n", random.pick(TEXTS)].flatMap((text) =>
      [
        String(h(tag, null, "", text)),
        String(jsxTemplate([`<${tag}>`, `</${tag}>`], jsxEscape(text))),
        renderTemplate(`<${tag}>{{""}}{{if .}}{{.}}{{end}}</${tag}>`, text),
      ].map((page) => [page, "e.textContent", text])
    )
  );
}

function timeCases(random) {
  const fraction = `${100 + random.below(900)}456`;
  const zoned = Temporal.ZonedDateTime.from(`2027-01-15T11:00:05.${fraction}[Europe/Berlin]`);
  const clock = `11:00:05.${fraction.slice(0, 3)}`;
  const expected = { "datetime-local": `2027-01-15T${clock}`, date: "2027-01-15", time: clock };
  return Object.entries(expected).flatMap(([type, text]) =>
    [zoned, zoned.toPlainDateTime()].flatMap((value) => {
      const pages = [
        h("input", { value, type }),
        jsxTemplate([`<input type="${type}" `, ">"], jsxAttr("value", value)),
      ];
      const read = 'e.value !== "" && e.defaultValue';
      return pages.map((page) => [String(page), read, text]);
    })
  );
}

function styleCases(random, properties) {
  const fontFamily = '"Helvetica Neue", Arial';
  const number = 2 + random.below(8);
  return [
    [String(h("p", { style: { fontFamily } })), "e.style.fontFamily", fontFamily],
    [String(h("p", { style: { content: '"a;b\'"' } })), "e.style.content", '"a;b\'"'],
    [String(h("p", { style: { content: '"a\\";top:0;"' } })), "e.style.length", 0],
    ...HOSTILE_TEXTS.flatMap((text) => [text, `"${text}"`]).map((fontFamily) => [
      String(h("p", { style: { fontFamily, top: 0 } })),
      '[e.attributes.length, ...e.style].join().replace(",font-family", "")',
      "1,top",
    ]),
    ...properties.map(([property, unit]) => [
      String(h("p", { style: { [property]: number } })),
      `e.style.cssText === styled("${property}:${number}${unit}")`,
      true,
    ]),
  ];
}

const WORD_CASES = [["mstyle", "displaystyle"], ["mo", "stretchy"], [
  "feConvolveMatrix",
  "preserveAlpha",
]]
  .flatMap(([tag, name]) =>
    [true, false].map((
      value,
    ) => [String(h(tag, { [name]: value })), `e.getAttribute("${name}")`, `${value}`])
  );

/** Lists the properties that take a number, each with the unit that it needs. */
const NUMERIC_PROPERTIES = `(() => {
  const names = [];
  for (const key in document.body.style) names.push(key.replace(/^webkit|[A-Z]/g, "-$&").toLowerCase());
  return names.flatMap((name) => {
    const takesLength = CSS.supports(name, "2px");
    // SVG's geometry takes both, and they mean the same.
    const isGeometry = /^(?:[cr]?[xy]|r|baseline-shift|-webkit-perspective)$/.test(name);
    if (CSS.supports(name, "2") && !isGeometry) return [[name, ""]];
    return takesLength ? [[name, "px"]] : [];
  });
})()`;

/** The content of a template is inert, so the browser loads none of the addresses. */
function readBack(page, cases) {
  return page.evaluate(`${JSON.stringify(cases)}.map(([markup, expression]) => {
    const styled = (cssText) => Object.assign(document.createElement("p").style, { cssText }).cssText;
    const e = Object.assign(document.createElement("template"), { innerHTML: markup }).content.firstChild;
    return eval(expression);
  })`);
}

Deno.test("Chromium reads back the attributes and texts of JSX and templates (seeded)", {
  ignore: executable === undefined,
  // The WebSocket to the browser ends with the browser.
  sanitizeOps: false,
}, async () => {
  using _warnings = collectWarnings();
  await using browser = await Chromium.launch(executable);
  const page = await browser.open("about:blank", 800, 600);
  const properties = await page.evaluate(NUMERIC_PROPERTIES);

  for (const seed of drawSeeds(3)) {
    const random = new Random(seed);
    const cases = [
      ...attributeCases(random),
      ...contentCases(random),
      ...timeCases(random),
      ...styleCases(random, properties),
      ...WORD_CASES,
    ];
    const read = await readBack(page, cases);
    const wrong = cases.flatMap(([markup, , expected], index) =>
      read[index] === expected ? [] : `${markup} gives ${JSON.stringify([read[index], expected])}`
    );
    assertEquals(wrong, [], `seed ${seed}`);
  }
});
