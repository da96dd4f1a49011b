import type { SystemColumns, SystemTable } from "./system_table.ts";

function catalog(oid: number, prefix: string, columns: SystemColumns): SystemTable {
  return { oid, prefix, columns };
}

/** Catalogs of objects that cannot be created here. Tools join them all the same. */
export const EMPTY_CATALOGS: Record<string, SystemTable> = {
  pg_seclabel: catalog(3596, "", {
    objoid: "oid",
    classoid: "oid",
    objsubid: "int4",
    provider: "text",
    label: "text",
  }),

  pg_subscription: catalog(
    6100,
    "sub",
    {
      oid: "oid",
      dbid: "oid",
      skiplsn: "pg_lsn",
      name: "name",
      owner: "oid",
      enabled: "bool",
      binary: "bool",
      stream: "bool",
      twophasestate: "char",
      disableonerr: "bool",
      conninfo: "text",
      slotname: "name",
      synccommit: "text",
      publications: "text[]",
    },
  ),

  pg_transform: catalog(3576, "trf", {
    oid: "oid",
    type: "oid",
    lang: "oid",
    fromsql: "regproc",
    tosql: "regproc",
  }),

  pg_shseclabel: catalog(3592, "", {
    objoid: "oid",
    classoid: "oid",
    provider: "text",
    label: "text",
  }),
  pg_parameter_acl: catalog(6243, "par", { oid: "oid", name: "text", acl: "aclitem[]" }),
  pg_seclabels: {
    columns: {
      objoid: "oid",
      classoid: "oid",
      objsubid: "int4",
      objtype: "text",
      objnamespace: "oid",
      objname: "text",
      provider: "text",
      label: "text",
    },
  },
  pg_subscription_rel: catalog(6102, "sr", {
    subid: "oid",
    relid: "oid",
    substate: "char",
    sublsn: "pg_lsn",
  }),
};
