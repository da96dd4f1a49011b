// @ts-nocheck: tests need no type annotations
/** Pages in JSX, written as calls so that one file can use both runtimes. */
import { Hono } from "npm:hono@4.13.19";
import { html } from "npm:hono@4.13.19/html";
import { createContext, createElement as honoElement, useContext } from "npm:hono@4.13.19/jsx";
import { createElement, safeHtml } from "../../../web/jsx/mod.ts";
import { App } from "../../../web/mod.ts";
import { onBoth, send } from "./_test_rig.ts";

const SVG = "data:image/svg+xml;base64,PHN2Zy8+";

const readSource = (image) => /src="(.*?)"/.exec(String(image))[1];
const sendPage = (app, page) => send(app.get("/", (c) => c.html(page)));

/** The peer and both programs of a case that builds the same page with each runtime. */
function withEachRuntime(build) {
  return {
    peer: "Hono",
    theirs: () => sendPage(new Hono(), build(honoElement)),
    ours: () => sendPage(new App(), build(createElement)),
  };
}

export const cases = [
  {
    task: "Render a component with children",
    ...withEachRuntime((h) =>
      h(({ title, children }) => h("p", { title }, children), { title: "Tea" }, "a < b")
    ),
    result: '<p title="Tea">a &lt; b</p>',
  },
  {
    task: "Render a list and a condition",
    ...withEachRuntime((h) =>
      h("ul", null, false, null, [0, 1].map((key) => h("li", { key }, key)))
    ),
    result: "<ul><li>0</li><li>1</li></ul>",
  },
  {
    task: "Render an async component",
    ...withEachRuntime((h) => h(async () => h("p", null, await Promise.resolve("5 left")), null)),
    result: "<p>5 left</p>",
  },
  {
    task: "Write a style as an object",
    ...withEachRuntime((h) => h("p", { style: { fontSize: 12, color: "rgb(0, 0, 0)" } })),
    result: '<p style="font-size:12px;color:rgb(0, 0, 0)"></p>',
  },
  {
    task: "Write a style as text",
    ...withEachRuntime((h) => h("p", { style: "margin: 0" })),
    result: '<p style="margin: 0"></p>',
  },
  {
    task: "Set a background image",
    ...withEachRuntime((h) => h("div", { style: { backgroundImage: "url(/hero.png)" } })),
    result: '<div style="background-image:url(/hero.png)"></div>',
  },
  {
    task: "Link to a calendar with `webcal:`",
    ...withEachRuntime((h) => h("a", { href: "webcal://shop.example/a.ics" })),
    result: '<a href="webcal://shop.example/a.ics"></a>',
  },
  {
    task: "Show an SVG image from a `data:` address",
    peer: "Hono",
    theirs: () => readSource(honoElement("img", { src: SVG })),
    ours: () => readSource(createElement("img", { src: SVG })),
    result: SVG,
  },
  {
    task: "Show a mail's attached image with `cid:`",
    peer: "Hono",
    theirs: () => readSource(honoElement("img", { src: "cid:logo" })),
    ours: () => readSource(createElement("img", { src: "cid:logo" })),
    result: "cid:logo",
  },
  {
    task: "Link to a `javascript:` address",
    ...withEachRuntime((h) => h("a", { href: "javascript:print()" })),
    result: '<a href="javascript:print()"></a>',
    difference: {
      kind: "protective",
      reason:
        "The address is blocked, since one that a user supplied would run code with the visitor's login. Mark your own with `safeUrl()`.",
      result: '<a href="about:invalid#blocked"></a>',
    },
  },
  {
    task: "Write an event handler as text",
    ...withEachRuntime((h) => h("button", { onclick: "print()" })),
    result: '<button onclick="print()"></button>',
    difference: {
      kind: "protective",
      reason:
        "The text becomes a string that does nothing, since a user's text there would run with the visitor's login. Mark your own code with `safeJs()`.",
      result: '<button onclick="&#34;print()&#34;"></button>',
    },
  },
  {
    task: "Insert trusted HTML",
    peer: "Hono",
    theirs: () => String(honoElement("p", { dangerouslySetInnerHTML: { __html: "<b>New</b>" } })),
    ours: () => String(createElement("p", null, safeHtml("<b>New</b>"))),
    result: "<p><b>New</b></p>",
  },
  {
    task: "Send a page of Hono's `html` tag",
    ...onBoth((app) => sendPage(app, html`${"a < b"}`)),
    result: "a &lt; b",
  },
  {
    task: "Share a value between components through a context",
    peer: "Hono",
    theirs() {
      const Theme = createContext("light");
      const Label = () => honoElement("p", null, useContext(Theme));
      return String(honoElement(Theme.Provider, { value: "dark" }, honoElement(Label, null)));
    },
    result: "<p>dark</p>",
    difference: {
      kind: "missing",
      reason: "JSX has no contexts or hooks. Pass props, or use an `AsyncLocalStorage`.",
    },
  },
];
