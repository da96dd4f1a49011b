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
