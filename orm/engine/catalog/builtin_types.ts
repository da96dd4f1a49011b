import * as t from "../types/mod.ts";
import { lazy } from "./lazy.ts";

export const systemTypes = lazy(() => {
  const all = t.BUILTIN_TYPES.flatMap((type) => type.arrayOid ? [type, t.arrayOf(type)] : type);
  return {
    byOid: new Map(all.map((type) => [type.oid, type])),
    byName: new Map(t.BUILTIN_TYPES.map((type) => [type.name, type])),
  };
});
