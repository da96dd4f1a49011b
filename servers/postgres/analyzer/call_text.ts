// Calls as SQL.
import type { CatalogContext } from "../catalog/context.ts";
import type { Call } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type { Field } from "../types/mod.ts";
import type { Callable } from "./functions.ts";
import { XML_FORMS } from "./xml_text.ts";
import { PG_CATALOG } from "../catalog/objects.ts";

function trimmed(side: string) {
  return ([text, characters]: string[]) =>
    `TRIM(${side} ${characters ? `${characters} ` : ""}FROM ${text})`;
}

function keyed(name: string, ...keywords: string[]) {
  return (args: string[]) =>
    `${name}(${args.map((arg, i) => i > 0 ? ` ${keywords[i - 1]} ${arg}` : arg).join("")})`;
}

function normalForm(literal: string): string {
  return literal.replace(/^'(\w+)'::text$/, "$1");
}

/** The standard's forms of the functions that have one. */
const STANDARD_FORMS = new Map(Object.entries<(args: string[]) => string>({
  extract: ([field, source]) =>
    `EXTRACT(${field!.replace(/^'(\w+)'::text$|::text$/, "$1")} FROM ${source})`,
  position: ([text, part]) => `POSITION((${part}) IN (${text}))`,
  timezone: ([zone, value]) => value ? `(${value} AT TIME ZONE ${zone})` : `(${zone} AT LOCAL)`,
  overlaps: ([a, b, c, d]) => `((${a}, ${b}) OVERLAPS (${c}, ${d}))`,
  substring: keyed("SUBSTRING", "FROM", "FOR"),
  normalize: ([text, form]) => `NORMALIZE(${form ? `${text}, ${normalForm(form)}` : text})`,
  is_normalized: ([text, form]) => `(${text} IS ${form ? `${normalForm(form)} ` : ""}NORMALIZED)`,
  overlay: keyed("OVERLAY", "PLACING", "FROM", "FOR"),
  btrim: trimmed("BOTH"),
  ltrim: trimmed("LEADING"),
  rtrim: trimmed("TRAILING"),
}));

/** With a pattern, SUBSTRING has a standard form only if that is one of SIMILAR TO. */
function standardForm({ name, args }: Callable): ((args: string[]) => string) | undefined {
  if (name !== "substring" || args[1]?.category !== "S") return STANDARD_FORMS.get(name);
  return args.length > 2 ? keyed("SUBSTRING", "SIMILAR", "ESCAPE") : undefined;
}

export function functionName(
  { names, catalog }: CatalogContext,
  { routine, extension, name }: Callable,
): string {
  const owner = routine ?? catalog.ofKind("extension").find((one) => one.name === extension);
  if (!owner) return quoteIdentifier(name);

  // This is the only function of an extension that `pg_catalog` has too.
  const isHidden = extension !== undefined && name === "gen_random_uuid" &&
    names.path.indexOf(PG_CATALOG) < names.path.indexOf(owner.schema);
  return names.print({ ...owner, name }, isHidden || undefined);
}

/** The arguments that the call gives, from the texts of all parameters. */
export function argumentList(
  { args, argNames, variadic }: Call,
  fn: Callable,
  texts: string[],
): string {
  return args.map((_, i) => {
    const name = argNames?.[i];
    const text = name
      ? `${quoteIdentifier(name)} => ${texts[fn.argNames!.indexOf(name)]}`
      : texts[i];
    return variadic && i === args.length - 1 ? `VARIADIC ${text}` : text;
  }).join(", ");
}

export function callText(
  backend: CatalogContext,
  node: Call,
  fn: Callable,
  texts: string[],
  columns: readonly Field[] = [],
): string {
  if (fn.print) return fn.print(texts);
  const xmlForm = node.standard && XML_FORMS.get(fn.name);
  if (xmlForm) {
    return xmlForm(
      node,
      texts,
      columns.map(({ type, typmod }) => backend.names.printType(type, typmod)),
      backend.version,
    );
  }
  return node.standard && standardForm(fn)?.(texts.slice(0, node.args.length)) ||
    `${functionName(backend, fn)}(${argumentList(node, fn, texts)})`;
}
