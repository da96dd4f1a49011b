/** Chooses the entries of a dump that the options of pg_dump or pg_restore ask for. */
import type { Options } from "../_getopt.ts";
import { Failure } from "../errors.ts";
import { type Entry, isOfDatabase, type Section, SESSION_TYPES } from "./archive.ts";

/** The options that leave out entries, with their types. */
const OMISSIONS = {
  "no-privileges": ["ACL", "DEFAULT ACL"],
  "no-acl": ["ACL", "DEFAULT ACL"],
  "no-comments": ["COMMENT"],
  "no-policies": ["POLICY", "ROW SECURITY"],
  "no-publications": ["PUBLICATION", "PUBLICATION TABLE", "PUBLICATION TABLES IN SCHEMA"],
  "no-security-labels": ["SECURITY LABEL"],
  "no-statistics": ["STATISTICS DATA"],
  "no-subscriptions": ["SUBSCRIPTION", "SUBSCRIPTION TABLE"],
} as const;
const DATA_TYPES = ["BLOB", "BLOB METADATA", "BLOBS", "SEQUENCE SET", "TABLE DATA"];
/** The options of pg_restore that name objects, with the types that they mean. */
const NAMED_TYPES = {
  function: ["AGGREGATE", "FUNCTION", "PROCEDURE"],
  index: ["INDEX"],
  table: [
    "FOREIGN TABLE",
    "MATERIALIZED VIEW",
    "MATERIALIZED VIEW DATA",
    "SEQUENCE",
    "SEQUENCE SET",
    "TABLE",
    "TABLE DATA",
    "VIEW",
  ],
  trigger: ["TRIGGER"],
};
const SECTIONS: readonly string[] = ["pre-data", "data", "post-data"];

type PartOption = "data-only" | "schema-only" | "no-data" | "no-schema" | "section";
type NameOption = keyof typeof NAMED_TYPES | "schema" | "exclude-schema" | "strict-names";

/** The kinds of entries that are wanted. */
export interface Filter {
  readonly hasSchema: boolean;
  readonly hasData: boolean;
  readonly sections: readonly string[];
  readonly omittedTypes: readonly string[];
}

/** @throws {Failure} If the options contradict each other. */
export function filterOf(
  options: Pick<Options<PartOption | keyof typeof OMISSIONS>, "has" | "all">,
): Filter {
  const hasSchema = !options.has("data-only") && !options.has("no-schema");
  const hasData = !options.has("schema-only") && !options.has("no-data");
  if (!hasSchema && !hasData) {
    throw new Failure("error: the options leave out both the schema and the data");
  }

  const sections = options.all("section");
  const unknown = sections.find((section) => !SECTIONS.includes(section));
  if (unknown !== undefined) {
    throw new Failure(`error: --section takes ${SECTIONS.join(", ")}, and not "${unknown}"`);
  }

  const omittedTypes = Object.entries(OMISSIONS)
    .flatMap(([option, types]) => options.has(option as keyof typeof OMISSIONS) ? types : []);
  return { hasSchema, hasData, sections: sections.length > 0 ? sections : SECTIONS, omittedTypes };
}

function isData({ type, name, section }: Entry): boolean {
  return DATA_TYPES.includes(type) || section === "none" && name.startsWith("LARGE OBJECT");
}

/** The entries of the session and of the database are in every part of a dump. */
export function filterEntries<Item extends Entry>(
  entries: readonly Item[],
  { hasSchema, hasData, sections, omittedTypes }: Filter,
): Item[] {
  let section: Section = "pre-data";
  return entries.filter((entry) => {
    if (entry.section !== "none") section = entry.section;
    if (omittedTypes.includes(entry.type)) return false;
    if (SESSION_TYPES.includes(entry.type) || isOfDatabase(entry)) return true;
    if (!sections.includes(section)) return false;

    // A materialized view is filled from the tables, and a schema alone has no statistics.
    if (entry.type.endsWith(" DATA") && !isData(entry)) return hasSchema && hasData;
    return isData(entry) ? hasData : hasSchema;
  });
}

/**
 * Keeps the entries that pg_restore's options name, with their comments and privileges.
 *
 * @throws {Failure} With `--strict-names`, for a name that no entry has.
 */
export function chooseByName(
  entries: readonly Entry[],
  options: Pick<Options<NameOption>, "has" | "all">,
): Entry[] {
  const kinds = Object.keys(NAMED_TYPES) as (keyof typeof NAMED_TYPES)[];
  const wanted = kinds.flatMap((kind) => options.all(kind).map((name) => ({ kind, name })));
  const schemas = options.all("schema");
  const matches = ({ kind, name }: typeof wanted[number], entry: Entry) =>
    entry.name === name && NAMED_TYPES[kind].includes(entry.type);

  const chosen = new Set<number>();
  const kept = entries.filter((entry) => {
    if (SESSION_TYPES.includes(entry.type) || isOfDatabase(entry)) return true;
    const { schema = "", section, needs } = entry;
    if (schemas.length > 0 && !schemas.includes(schema)) return false;
    if (options.all("exclude-schema").includes(schema)) return false;

    const isNamed = section === "none"
      ? needs.some((id) => chosen.has(id))
      : wanted.some((one) => matches(one, entry));
    if (isNamed) chosen.add(entry.id);
    return isNamed || wanted.length === 0;
  });

  const missing = wanted.find((one) => !kept.some((entry) => matches(one, entry)))?.name ??
    schemas.find((name) => !kept.some(({ schema }) => schema === name));
  if (missing !== undefined && options.has("strict-names")) {
    throw new Failure(`error: the archive has nothing named "${missing}"`);
  }
  return kept;
}
