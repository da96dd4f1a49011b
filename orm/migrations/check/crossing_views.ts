/**
 * A model's `securityInvoker: false` leaves no trace in the catalog, since PostgreSQL 14 lacks the
 * option. Only the generated files show it, by leaving a model's view without the option.
 *
 * @module
 */
import { FULL_NAME, objectNameOf } from "../text/postgres_names.ts";
import { tableKey } from "../text/guard_records.ts";
import { declaredIn } from "../schema/views.ts";
import { lossesOf } from "../schema_diff.ts";

const IS_GENERATED = /^\ufeff?-- (?:generated v|(?:no longer )?declares|loses: guard )/m;
/** The statements after which a view may show rows that its model has never decided about. */
const MAY_EXPOSE = new RegExp(
  String.raw`\b(?:ENABLE\s+ROW\s+LEVEL|(?:REPLACE|DROP)\s+(?:\w+\s+)?VIEW|RESET\s*\(|` +
    String.raw`ATTACH\s+PARTITION|INHERITS?\b)`,
  "i",
);
const SETS_INVOKER = new RegExp(
  String
    .raw`^(?:CREATE|ALTER) VIEW (?<view>${FULL_NAME}) (?:WITH|SET) \([^)]*security_invoker=true`,
  "gmu",
);

/** Finds the keys of the views that their models let cross tenants, after some migrations. */
export function findCrossingViews(texts: readonly string[]): string[] {
  const last = texts.findLastIndex((text) => IS_GENERATED.test(text));
  if (texts.slice(last + 1).some((text) => MAY_EXPOSE.test(text))) return [];

  const declared = new Set<string>();
  const crossing = new Set<string>();
  for (const text of texts) {
    for (const key of declaredIn([text])) {
      declared.add(key);
      crossing.add(key);
    }
    for (const { groups } of text.matchAll(SETS_INVOKER)) {
      const { name, schema } = objectNameOf(groups!.view!);
      crossing.delete(tableKey(name, schema));
    }
    const losses = lossesOf(text);
    for (const key of declared) {
      if (losses.includes(`guard ${key}: security_invoker`)) crossing.add(key);
    }
  }
  return [...crossing];
}
