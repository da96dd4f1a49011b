/** An OpenAPI document as an HTML page. */
import { escape } from "@std/html";
import type { OpenApiDocument } from "./document.ts";
import type { Json } from "./json.ts";

const STYLE = `:root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }
body { max-width: 56rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }
details { border: 1px solid #8886; border-radius: 6px; margin: .5rem 0; padding: .5rem 1rem }
summary { cursor: pointer } summary b { display: inline-block; width: 4.5rem }
summary code { font-size: 1rem; margin-right: 1rem } h3 { font-size: 1rem; margin: 1rem 0 .25rem }
pre { background: #8882; margin: 0; padding: .5rem; overflow-x: auto } i { opacity: .75 }`;
/** The keywords that the page does not repeat as a remark. */
const SHOWN = /^(?:type|properties|required|items|enum|const|(?:any|one|all)Of|title|\$.*)$/;

/** Writes a schema as a TypeScript type in HTML. */
function shapeOf(schema: Json = {}, indent = ""): string {
  const name = schema.$ref && escape(schema.$ref.split("/").at(-1));
  if (name) return `<a href="#${name}">${name}</a>`;
  const values: unknown[] | undefined = "const" in schema ? [schema.const] : schema.enum;
  if (values) return escape(values.map((value) => JSON.stringify(value)).join(" | "));
  const parts: Json[] | undefined = schema.anyOf ?? schema.oneOf ?? schema.allOf;
  if (parts) return parts.map((one) => shapeOf(one, indent)).join(schema.allOf ? " &amp; " : " | ");
  if (schema.items) return `Array&lt;${shapeOf(schema.items, indent)}&gt;`;
  if (!schema.properties) return escape([schema.type ?? "unknown"].flat().join(" | "));
  const lines = Object.entries<Json>(schema.properties).map(([key, member]) => {
    const label = escape(schema.required?.includes(key) ? key : `${key}?`);
    const remark = Object.entries(member)
      .filter(([keyword]) => !SHOWN.test(keyword) && !(keyword === "pattern" && member.format))
      .map(([keyword, value]) => `${keyword}: ${JSON.stringify(value)}`).join(", ");
    return `${indent}  ${label}: ${shapeOf(member, `${indent}  `)}  <i>${escape(remark)}</i>\n`;
  });
  return `{\n${lines.join("")}${indent}}${[schema.type].flat().includes("null") ? " | null" : ""}`;
}

function section(heading: string, schema: Json | undefined): string {
  return `<h3>${escape(heading)}</h3>${schema ? `<pre>${shapeOf(schema)}</pre>` : ""}`;
}

function operationHtml(method: string, path: string, operation: Json): string {
  const { summary = "", description = "", parameters = [], security, requestBody } = operation;
  const parts = [`<p>${escape(description)}</p>`];
  const logins = security?.map((one: Json) => Object.keys(one).join(" and ") || "none");
  if (logins) parts.push(section(`Login: ${logins.join(" or ")}`, undefined));
  for (const [place, list] of Map.groupBy<string, Json>(parameters, (one) => one.in)) {
    const properties = Object.fromEntries(list.map(({ name, schema }) => [name, schema]));
    const required = list.filter((one) => one.required).map(({ name }) => name);
    parts.push(section(`Parameters in the ${place}`, { properties, required }));
  }
  const schemaOf = ({ content = {} }: Json) => Object.values<Json>(content)[0]?.schema;
  if (requestBody) parts.push(section("Request body", schemaOf(requestBody)));
  for (const [status, response] of Object.entries<Json>(operation.responses ?? {})) {
    parts.push(section(`${status}: ${response.description}`, schemaOf(response)));
  }
  const title = `<b>${escape(method.toUpperCase())}</b><code>${escape(path)}</code>` +
    `${escape(summary)}${operation.deprecated ? " <i>deprecated</i>" : ""}`;
  return `<details><summary>${title}</summary>${parts.join("")}</details>`;
}

/** Renders a document as one HTML page, which has no scripts and loads nothing. */
export function openApiPage({ info, paths, components }: OpenApiDocument): string {
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ method, path, operation }))
  );
  const parts = [`<h1>${escape(info.title)} <i>${escape(info.version)}</i></h1>`];
  parts.push(`<p>${escape(info.description ?? "")}</p>`);
  for (const [tag, list] of Map.groupBy(operations, (one) => one.operation.tags?.[0] ?? "Routes")) {
    parts.push(`<h2>${escape(tag)}</h2>`);
    parts.push(...list.map((one) => operationHtml(one.method, one.path, one.operation)));
  }
  for (const [name, schema] of Object.entries(components.schemas)) {
    parts.push(`<h2 id="${escape(name)}">${escape(name)}</h2><pre>${shapeOf(schema)}</pre>`);
  }
  return `<!doctype html><html lang="en"><meta charset="utf-8"><title>${escape(info.title)}</title>
<meta name="viewport" content="width=device-width, initial-scale=1"><link rel="icon" href="data:,">
<style>${STYLE}</style><main>${parts.join("\n")}</main></html>`;
}
