/** Mustache as Elasticsearch has it, with the functions `toJson`, `join` and `url`, and without partials. */
import { isContainer, stringifyExact } from "../_exact_json.ts";
import { Failure } from "./_failure.ts";
import { type Json, own } from "./_reader.ts";

interface Tag {
  kind: string;
  name: string;
  parts: (Tag | string)[];
}

const MAX_DEPTH = 50;
/** The most characters of a result, where each tag counts for one at least. */
const MAX_LENGTH = 2 ** 20;

function failure(reason: string): Failure {
  return new Failure(400, "general_script_exception", `Failed to run the template: ${reason}`);
}

function parse(text: string): Tag["parts"] {
  const open: Tag[] = [{ kind: "", name: "", parts: [] }];
  let at = 0;
  for (let start = text.indexOf("{{"); start >= 0; start = text.indexOf("{{", at)) {
    const closer = text[start + 2] === "{" ? "}}}" : "}}";
    const end = text.indexOf(closer, start + 2);
    if (end < 0) throw failure("a tag is not closed");
    const kind = /^[{&#^/!>=]/.exec(text[start + 2]!)?.[0] ?? "";
    const tag: Tag = { kind, name: text.slice(start + 2 + kind.length, end).trim(), parts: [] };
    open.at(-1)!.parts.push(text.slice(at, start));
    at = end + closer.length;
    if (kind === ">" || kind === "=") throw failure(`[{{${kind}] is not supported`);
    if (kind === "/" && (open.pop()!.name !== tag.name || open.length === 0)) {
      throw failure(`[${tag.name}] ends a section that is not open`);
    }
    if (kind !== "/" && kind !== "!") open.at(-1)!.parts.push(tag);
    if ((kind === "#" || kind === "^") && open.push(tag) > MAX_DEPTH) {
      throw failure("it is too deep");
    }
  }
  if (open.length > 1) throw failure(`the section [${open.at(-1)!.name}] is not closed`);
  return [...open[0]!.parts, text.slice(at)];
}

function valueOf(name: string, scopes: unknown[]): unknown {
  if (name === ".") return scopes.at(-1);
  const inside = (value: unknown, key: string) =>
    isContainer(value) ? own(value as Json, key) : undefined;
  const path = name.split(".");
  const scope = scopes.findLast((one) =>
    (inside(one, name) ?? inside(one, path[0]!)) !== undefined
  );
  return inside(scope, name) ?? path.reduce(inside, scope);
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(textOf).join(", ")}]`;
  if (!isContainer(value)) return `${value ?? ""}`;
  return `{${Object.entries(value).map(([name, one]) => `${name}=${textOf(one)}`).join(", ")}}`;
}

/** @param isJson Escapes the values of `{{name}}` for a JSON string. */
export function compileMustache(text: string, isJson: boolean): (params: Json) => string {
  const all = parse(text);
  let left = 0;
  const fill = ({ kind, name, parts }: Tag, scopes: unknown[]): string => {
    const value = valueOf(name, scopes);
    if (kind === "" && isJson) return JSON.stringify(textOf(value)).slice(1, -1);
    if (kind !== "#" && kind !== "^") return textOf(value);
    if (name === "url") return `${new URLSearchParams({ "": run(parts, scopes) })}`.slice(1);
    const join = /^join(?: delimiter='(.*)')?$/.exec(name);
    if (join || name === "toJson") {
      const argument = valueOf(run(parts, scopes).trim(), scopes);
      if (join) return [argument].flat().map(textOf).join(join[1] ?? ",");
      return isContainer(argument) ? stringifyExact(argument) : textOf(argument);
    }
    const items = Array.isArray(value) ? value : value || value === 0 ? [value] : [];
    if (kind === "^") return items.length === 0 ? run(parts, scopes) : "";
    return items.map((item) => run(parts, [...scopes, item])).join("");
  };
  const run = (parts: Tag["parts"], scopes: unknown[]): string =>
    parts.map((part) => {
      const piece = typeof part === "string" ? part : fill(part, scopes);
      left -= 1 + piece.length;
      if (left < 0) throw failure(`its result is longer than ${MAX_LENGTH} characters`);
      return piece;
    }).join("");
  return (params) => {
    left = MAX_LENGTH;
    return run(all, [params]);
  };
}
