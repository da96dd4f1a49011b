// The built-in trigger functions (PostgreSQL 15, section 9.28), written in PL/pgSQL.
import { PG_CATALOG, type Routine } from "../catalog/objects.ts";
import * as t from "../types/mod.ts";

/** `configuration` is an expression for the name of the text search configuration. */
function vectorUpdate(configuration: string): string {
  return `DECLARE
    fields jsonb := to_jsonb(NEW);
    vector tsvector := '';
    source text;
  BEGIN
    FOREACH source IN ARRAY TG_ARGV[0] || TG_ARGV[2:] LOOP
      IF NOT fields ? source THEN
        RAISE 'column "%" does not exist', source USING ERRCODE = '42703';
      END IF;
    END LOOP;
    SELECT to_tsvector((${configuration})::regconfig, coalesce(string_agg(fields ->> name, ' '), ''))
      INTO vector FROM unnest(TG_ARGV[2:]) name;
    RETURN jsonb_populate_record(NEW, jsonb_build_object(TG_ARGV[0], vector::text));
  END`;
}

function triggerFunction(oid: number, name: string, body: string): Routine {
  return {
    kind: "function",
    oid,
    name,
    schema: PG_CATALOG,
    parent: 0,
    language: "plpgsql",
    body,
    parameters: [],
    returns: t.trigger.oid,
    returnsSet: false,
    strict: false,
    volatility: "volatile",
    securityDefiner: false,
    settings: [],
  };
}

export const BUILTIN_TRIGGERS: Routine[] = [
  triggerFunction(
    1291,
    "suppress_redundant_updates_trigger",
    "BEGIN IF NEW::text = OLD::text THEN RETURN NULL; END IF; RETURN NEW; END",
  ),
  triggerFunction(3752, "tsvector_update_trigger", vectorUpdate("TG_ARGV[1]")),
  triggerFunction(3753, "tsvector_update_trigger_column", vectorUpdate("fields ->> TG_ARGV[1]")),
];
