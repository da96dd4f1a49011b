/**
 * An OpenAPI 3.1 document made of an application's routes and validators, and a page that shows it.
 *
 * @example
 * ```ts
 * import { App } from "@groundwork/std/web";
 * import { openApi, openApiPage } from "@groundwork/std/web/openapi";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().get("/users/:id", (c) => c.json({ id: c.param("id") }));
 * const document = openApi(app, { title: "Users", version: "1.0.0" });
 * app.get("/openapi.json", (c) => c.json(document));
 * app.get("/docs", (c) => c.html(openApiPage(document)));
 * assertEquals(Object.keys(document.paths), ["/users/{id}"]);
 * ```
 *
 * @module
 */
export { openApi, type OpenApiDocument, type OpenApiOptions } from "./openapi/document.ts";
export { openApiPage } from "./openapi/page.ts";
