// @ts-nocheck: tests need no type annotations
/** `c.html()` with elements of ours and of Hono. */
// Needs Deno: it imports Hono from npm.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { Hono } from "npm:hono@4.13.19";
import { css, Style } from "npm:hono@4.13.19/css";
import { html } from "npm:hono@4.13.19/html";
import { ErrorBoundary, Suspense } from "npm:hono@4.13.19/jsx";
import { jsx, jsxEscape, jsxTemplate } from "npm:hono@4.13.19/jsx/jsx-runtime";
import { App } from "../app.ts";
import { createElement as h } from "../jsx/mod.ts";

async function send(page) {
  const app = new App().onError((error, c) => c.text(error.message, 500));
  const response = await app.get("/", (c) => c.html(page)).request("/");
  return [response.status, await response.text()];
}

Deno.test("`c.html()` sends an element with its status and headers", async () => {
  const Later = () => Promise.resolve(h("p", null, "<"));
  for (const page of [h("p", null, "<"), h(Later), Later()]) {
    const app = new App().get("/", (c) => {
      c.header("x-early", "1");
      return c.html(page, 201, { "x-given": "2" });
    });
    const response = await app.request("/");
    assertEquals([response.status, await response.text()], [201, "<p>&lt;</p>"]);
    assertEquals(
      ["content-type", "x-early", "x-given"].map((name) => response.headers.get(name)),
      ["text/html; charset=utf-8", "1", "2"],
    );
  }
});

Deno.test("`c.html()` passes an async component's error to `onError()`", async () => {
  assertEquals(await send(h(() => Promise.reject(new Error("No rows")))), [500, "No rows"]);
});

const Slow = () => Promise.resolve(jsx("b", { children: "<" }));
const Fails = () => Promise.reject(new Error("No rows"));
const waiting = (children) => jsx(Suspense, { fallback: "Wait", children });

const HONO_PAGES = {
  "a tag": () => jsx("p", { children: "<" }),
  "an async component": () => jsx("p", { children: jsx(Slow, {}) }),
  "a precompiled tag": () => jsxTemplate(["<p>", "</p>"], jsxEscape("<")),
  "a precompiled async component": () => jsxTemplate(["<p>", "</p>"], jsx(Slow, {})),
  "the html tag": () => html`<p>${"<"}${Promise.resolve("&")}</p>`,
  "nested Suspense": () => waiting([jsx(Slow, {}), waiting(jsx(Slow, {}))]),
  "ErrorBoundary": () => jsx(ErrorBoundary, { fallback: "Sorry", children: jsx(Fails, {}) }),
  "css": () => jsx("div", { children: [jsx(Style, {}), jsx("p", { class: css`color: red;` })] }),
};

for (const [name, create] of Object.entries(HONO_PAGES)) {
  Deno.test(`\`c.html()\` sends what Hono sends for ${name}`, async () => {
    const expected = await (await new Hono().get("/", (c) => c.html(create())).request("/")).text();
    assertEquals(await send(create()), [200, expected]);
    assertEquals(await send(h("main", null, create())), [200, `<main>${expected}</main>`]);
  });
}

Deno.test("`c.html()` of an `App` sends async elements of both kinds", async () => {
  const pages = [
    h("p", null, Promise.resolve(h("b", null, "<"))),
    HONO_PAGES["an async component"](),
    HONO_PAGES["a precompiled async component"](),
  ];
  for (const page of pages) {
    const response = await new App().get("/", (c) => c.html(page)).request("/");
    assertEquals(await response.text(), "<p><b>&lt;</b></p>");
  }
});

Deno.test("`c.html()` never sends [object Object]", async () => {
  const foreign = { type: "p", props: {}, key: null };
  const pages = [foreign, [foreign], Promise.resolve(foreign), { isEscaped: true }, new class {}()];
  for (const page of pages) {
    const [status, text] = await send(page);
    assertEquals(status, 500);
    assertStringIncludes(text, "render it to a string");
  }
});

Deno.test("`c.html()` refuses an array of elements", async () => {
  for (const item of [() => h("li"), () => jsx("li", {}), Fails]) {
    const [status, text] = await send([item(), item()]);
    assertEquals(status, 500);
    assertStringIncludes(text, "<>…</>");
  }
});

Deno.test("`c.html()` sends the text of an object with a `toHtml()` of its own", async () => {
  assertEquals(await send({ toHtml: () => "part", toString: () => "whole" }), [200, "whole"]);
});
