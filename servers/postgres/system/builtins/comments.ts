// The comments that `pg_description`, `pg_shdescription` and their functions show.
import { SEARCH_TEMPLATES } from "../../catalog/text_search.ts";
import { DEFAULT_PARSER } from "../../text_search/token_types.ts";
import { commentHolder, systemPrivileges } from "../../catalog/acl.ts";
import { type CatalogObject, isTable } from "../../catalog/objects.ts";
import { isShared } from "../../catalog/shared_objects.ts";
import { addressOf, descriptionRows, memberOwners } from "../catalog_rows.ts";
import type { SystemContext } from "../context.ts";
import { derivedConstraints } from "../derived_constraints.ts";
import type { SystemRow } from "../system_table.ts";

const PG_TABLESPACE = 1213;
const PG_LANGUAGE = 2612, PG_TS_PARSER = 3601, PG_TS_TEMPLATE = 3764;
const INTERNAL = 12, C = 13, SQL = 14;

/** The comments on the languages, and on the parser and the templates of text search, which psql lists. */
const FIXED_COMMENTS: { classoid: number; objoid: number; description: string }[] = ([
  [PG_LANGUAGE, INTERNAL, "the server's own functions"],
  [PG_LANGUAGE, C, "the functions of extensions"],
  [PG_LANGUAGE, SQL, "functions that are written in SQL"],
  [PG_TS_PARSER, DEFAULT_PARSER, "splits text into words, numbers, addresses and tags"],
  [PG_TS_TEMPLATE, SEARCH_TEMPLATES.simple, "drops stop words, and folds the case of the others"],
  [PG_TS_TEMPLATE, SEARCH_TEMPLATES.snowball, "reduces words to their stems"],
] as const).map(([classoid, objoid, description]) => ({ classoid, objoid, description }));

function hasSharedComment(object: CatalogObject): boolean {
  return isShared(object) ||
    (object.kind === "system privileges" && object.describes === PG_TABLESPACE);
}

/** The rows of `pg_description` that a database starts with, unless COMMENT has replaced them. */
export function initialCommentRows({ catalog }: SystemContext): SystemRow[] {
  const ofObjects = catalog.builtins.all.filter(({ comment }) => comment).flatMap((object) =>
    descriptionRows(catalog, object)
  );
  return [...FIXED_COMMENTS, ...ofObjects].filter(({ objoid, classoid }) =>
    !commentHolder(catalog, Number(objoid), Number(classoid))
  );
}

/** The rows of `pg_description` for an object and its parts. */
export function commentRows(backend: SystemContext, object: CatalogObject): SystemRow[] {
  const { catalog } = backend;
  if (object.kind === "constraint" && "partitionTraits" in object) {
    return [object, ...derivedConstraints(backend, object)].flatMap((key) =>
      descriptionRows(catalog, key)
    );
  }
  if (hasSharedComment(object) || !(object.comment || isTable(object))) return [];

  const rows = descriptionRows(catalog, object);
  if (object.kind !== "system privileges") return rows;
  return rows.map((row) => ({ ...row, objsubid: object.columnNumber }));
}

export function sharedCommentRows({ catalog }: SystemContext): SystemRow[] {
  return [
    ...catalog.ofKind("role"),
    ...catalog.ofKind("database"),
    ...catalog.ofKind("system privileges").filter(hasSharedComment),
  ].sort((a, b) => a.oid - b.oid)
    .flatMap((object) => descriptionRows(catalog, object));
}

/** The comments on roles, databases and tablespaces are kept apart from those on the objects of one database. */
export function commentOn(
  backend: SystemContext,
  oid: number,
  catalogName: string | undefined,
  ofShared: boolean,
): string | undefined {
  const { catalog } = backend;
  const wanted = catalogName ? catalog.builtins.byName.get(catalogName)?.[0]?.oid ?? 0 : undefined;
  const isWanted = (classoid: unknown, objoid: unknown) =>
    objoid === oid && classoid === (wanted ?? classoid);

  const object = catalogName === "pg_largeobject"
    ? systemPrivileges(catalog, "large object", String(oid))
    : commentHolder(catalog, oid, wanted) ?? catalog.find(oid) ?? catalog.typeOwner(oid);
  if (object && isWanted(...addressOf(catalog, object))) {
    return hasSharedComment(object) === ofShared ? object.comment : undefined;
  }
  if (ofShared) return undefined;

  const ofParts = memberOwners(catalog, oid).flatMap((owner) => commentRows(backend, owner));
  const found = [...FIXED_COMMENTS, ...ofParts].find(({ classoid, objoid }) =>
    isWanted(classoid, objoid)
  );
  return found?.description as string | undefined;
}
