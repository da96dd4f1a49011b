import { identity } from "../types/identity.ts";
import * as t from "../types/mod.ts";
import { stringType } from "../types/text.ts";
import { lazy } from "./lazy.ts";

/** It is kept as its text, which is what the catalogs hold. */
export const aclitem: t.Type<string> = {
  ...stringType(identity("aclitem", [1033, 1034], "U", -1)),
  parse(text, context) {
    context.objectNames?.parse("aclitem", text);
    return text;
  },
};

export const systemTypes = lazy(() => {
  const scalars: t.Type[] = [...t.BUILTIN_TYPES, aclitem];
  const all = scalars.flatMap((type) => type.arrayOid ? [type, t.arrayOf(type)] : type);
  return {
    byOid: new Map(all.map((type) => [type.oid, type])),
    byName: new Map(scalars.map((type) => [type.name, type])),
  };
});

/** The extensions that can be installed, with the versions that they follow. */
export const EXTENSIONS = new Map(
  Object.entries({
    btree_gin: "1.3",
    btree_gist: "1.7",
    citext: "1.6",
    pg_trgm: "1.6",
    pgcrypto: "1.3",
    plpgsql: "1.0",
    "uuid-ossp": "1.1",
  }),
);
