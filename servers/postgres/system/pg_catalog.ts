/**
 * The tables of `pg_catalog`.
 *
 * Unlike in PostgreSQL, `pg_rewrite.ev_action` has only the origins of a view's columns, which
 * PostgREST and Supabase read. The `xmin` of all rows changes with any definition, and all columns
 * count as nullable. A foreign key has a row in `pg_constraint` for each partition that it refers
 * to, which the information schema, `pg_depend` and `pg_trigger` leave out.
 */
import { localeOf, userCollation } from "../catalog/collations.ts";
import { BOOTSTRAP_ROLE, ownerOf } from "../catalog/acl.ts";
import { referencesInto } from "../catalog/inheritance.ts";
import { tablesWithNotNull } from "../catalog/not_null.ts";
import {
  type InstalledExtension,
  isRelation,
  isRoutine,
  isTable,
  isType,
  labelPlaces,
  PG_CATALOG,
  type Sequence,
  typeOidOf,
} from "../catalog/objects.ts";
import { hasIndexMethod } from "../commands/constraints.ts";
import { installedVersion } from "../commands/extensions.ts";
import { defaultDefinition } from "../deparser/definitions.ts";
import { int8Value } from "../state/sequences.ts";
import { SqlArray } from "../types/mod.ts";
import { RANGE_FAMILIES } from "../types/range.ts";
import { keyClass } from "./builtin_classes.ts";
import { builtinRoutines } from "./builtin_entries.ts";
import * as rows from "./catalog_rows.ts";
import { measuredPages, measuredRows } from "./activity/relation_sizes.ts";
import { definingOwner, dependencyRows, dependingOn } from "./dependency_rows.ts";
import { derivedConstraints, keysIntoPartitions } from "./derived_constraints.ts";
import { memberRows } from "./extension_members.ts";
import { inheritsRows, partitionedRows } from "./hierarchy.ts";
import { classDependencies, OPERATOR_CLASSES } from "./operator_classes.ts";
import {
  anyOf,
  nodeTree,
  partsOf,
  type SystemRow,
  type SystemTable,
  usersOf,
  withName,
  withOid,
} from "./system_table.ts";
import { physical } from "./builtin_functions.ts";
import { isRelocatable } from "../catalog/extensions.ts";
import { functionOid } from "../catalog/recorded.ts";
import { commentRows, initialCommentRows } from "./builtins/comments.ts";
import { INDEX_METHODS } from "../commands/key_classes.ts";
import { triggerConstraintRows } from "./inspection/trigger_constraints.ts";

export function sequenceRow(one: Sequence): SystemRow {
  const numbers = (["start", "increment", "min", "max", "cache"] as const).map((
    key,
  ) => [key, int8Value(one[key])]);
  return { relid: one.oid, typid: one.type, cycle: one.cycle, ...Object.fromEntries(numbers) };
}

/** The access methods whose functions are not named like `gisthandler`. */
const HANDLER_STEMS: Record<string, string> = { heap: "heap_tableam_", btree: "bt", spgist: "spg" };

const withConstraints = anyOf(withOid, partsOf(withOid, "constraint"), partsOf(withOid, "trigger"));

export const CATALOGS: Record<string, SystemTable> = {
  pg_namespace: {
    oid: 2615,
    prefix: "nsp",
    columns: { oid: "oid", name: "name", owner: "oid", acl: "aclitem[]" },
    cachedBy: "definitions",
    rows: (backend) =>
      rows.allOfKind(backend, "schema").map((schema) => {
        const row = rows.named(backend, schema);
        return { ...row, acl: rows.changedAclOf(backend, schema.oid) ?? row.acl };
      }),
  },
  pg_class: {
    oid: 1259,
    prefix: "rel",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      type: "oid",
      oftype: "oid",
      owner: "oid",
      am: "oid",
      filenode: "oid",
      tablespace: "oid",
      pages: "int4",
      tuples: "float4",
      allvisible: "int4",
      toastrelid: "oid",
      hasindex: "bool",
      isshared: "bool",
      persistence: "char",
      kind: "char",
      natts: "int2",
      checks: "int2",
      hasrules: "bool",
      hastriggers: "bool",
      hassubclass: "bool",
      rowsecurity: "bool",
      forcerowsecurity: "bool",
      ispopulated: "bool",
      replident: "char",
      ispartition: "bool",
      rewrite: "oid",
      frozenxid: "xid",
      minmxid: "xid",
      acl: "aclitem[]",
      options: "text[]",
      partbound: "pg_node_tree",
    },
    keys: {
      oid: (catalog, oid) => [catalog.find(Number(oid)) ?? rows.toastOwner(catalog, oid)],
      relname: (catalog, name) => [
        ...withName(catalog, name),
        catalog.find(Number(/^pg_toast_(\d+)$/.exec(name as string)?.[1] ?? 0)),
      ],
    },
    hasBuiltinsLast: true,
    liveColumns: {
      // All databases share the kept rows of built-in relations.
      acl(backend, oid, kept) {
        const changed = rows.changedAclOf(backend, oid);
        return changed ? new SqlArray(changed) : kept;
      },
      tuples: measuredRows,
      pages: measuredPages,
    },
    listsBuiltins: true,
    rowsOf: (backend, one) =>
      isRelation(one) ? [rows.classRow(backend, one), ...rows.toastRows(one)] : [],
  },
  pg_attribute: {
    oid: 1249,
    prefix: "att",
    columns: {
      relid: "oid",
      name: "name",
      typid: "oid",
      stattarget: "int4",
      len: "int2",
      num: "int2",
      ndims: "int4",
      cacheoff: "int4",
      typmod: "int4",
      byval: "bool",
      align: "char",
      storage: "char",
      compression: "char",
      notnull: "bool",
      hasdef: "bool",
      hasmissing: "bool",
      identity: "char",
      generated: "char",
      isdropped: "bool",
      islocal: "bool",
      inhcount: "int4",
      collation: "oid",
      acl: "aclitem[]",
      options: "text[]",
      fdwoptions: "text[]",
      missingval: "anyarray",
    },
    keys: { attrelid: withOid },
    listsBuiltins: true,
    rowsOf: (backend, one) =>
      isRelation(one)
        ? [...rows.systemAttributeRows(backend, one).reverse(), ...rows.attributeRows(backend, one)]
        : [],
  },
  pg_attrdef: {
    oid: rows.PG_ATTRDEF,
    prefix: "ad",
    columns: { oid: "oid", relid: "oid", num: "int2", bin: "pg_node_tree" },
    keys: { adrelid: withOid },
    rowsOf: (backend, table) =>
      !isTable(table) ? [] : table.columns.map((_, i) => ({
        oid: rows.memberOid(table.oid, i),
        relid: table.oid,
        num: i + 1,
        bin: nodeTree(backend, (pretty) => defaultDefinition(backend, table, i, pretty)),
      })).filter(({ bin }) => bin),
  },
  pg_type: {
    oid: 1247,
    prefix: "typ",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      owner: "oid",
      len: "int2",
      byval: "bool",
      type: "char",
      category: "char",
      ispreferred: "bool",
      isdefined: "bool",
      delim: "char",
      relid: "oid",
      subscript: "regproc",
      elem: "oid",
      array: "oid",
      input: "regproc",
      output: "regproc",
      receive: "regproc",
      send: "regproc",
      modin: "regproc",
      modout: "regproc",
      analyze: "regproc",
      align: "char",
      storage: "char",
      notnull: "bool",
      basetype: "oid",
      typmod: "int4",
      ndims: "int4",
      collation: "oid",
      defaultbin: "pg_node_tree",
      default: "text",
      acl: "aclitem[]",
    },
    keys: {
      oid: (catalog, oid) => [catalog.typeOwner(Number(oid))],
      typname: (
        catalog,
        name,
      ) => [...withName(catalog, name), ...catalog.named(`${name}`.slice(1))],
    },
    builtinRows: rows.builtinTypeRows,
    rowsOf(backend, one) {
      if (!isType(one)) return [];
      // The array type has the next OID. A shell has none.
      const offsets = one.kind === "enum" && one.isShell ? [0] : [0, 1];
      return rows.typeRows(backend, offsets.map((i) => backend.catalog.type(typeOidOf(one) + i)));
    },
  },
  pg_enum: {
    oid: 3501,
    prefix: "enum",
    columns: { oid: "oid", typid: "oid", sortorder: "float4", label: "name" },
    keys: { enumtypid: withOid },
    rowsOf: (_, one) =>
      one.kind !== "enum" ? [] : labelPlaces(one).map(({ serial, order }, i) => ({
        oid: rows.memberOid(one.oid, serial),
        typid: one.oid,
        sortorder: order,
        label: one.labels[i],
      })),
  },
  pg_constraint: {
    oid: 2606,
    prefix: "con",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      type: "char",
      deferrable: "bool",
      deferred: "bool",
      validated: "bool",
      relid: "oid",
      typid: "oid",
      indid: "oid",
      parentid: "oid",
      frelid: "oid",
      fupdtype: "char",
      fdeltype: "char",
      fmatchtype: "char",
      islocal: "bool",
      inhcount: "int4",
      noinherit: "bool",
      key: "int2[]",
      fkey: "int2[]",
      pfeqop: "oid[]",
      ppeqop: "oid[]",
      ffeqop: "oid[]",
      fdelsetcols: "int2[]",
      exclop: "oid[]",
      bin: "pg_node_tree",
    },
    keys: {
      oid: (catalog, oid) => {
        const found = catalog.find(Number(oid));
        return found
          ? [found]
          : [...rows.memberOwners(catalog, Number(oid)), ...keysIntoPartitions(catalog)];
      },
      // The names of the constraints for partitions are not indexed.
      conname: (
        catalog,
        name,
      ) => [
        ...withName(catalog, name),
        ...tablesWithNotNull(catalog, name as string),
        ...rows.withDomainConstraint(catalog, name),
        ...keysIntoPartitions(catalog),
      ],
      conrelid: (catalog, oid) =>
        oid === 0
          ? [...catalog.ofKind("constraint"), ...catalog.ofKind("domain")]
          : withConstraints(catalog, oid),
      contypid: (catalog, oid) => oid === 0 ? catalog.objects : withConstraints(catalog, oid),
      confrelid(catalog, oid) {
        const table = catalog.find(Number(oid));
        return oid === 0
          ? catalog.objects
          : table?.kind === "table"
          ? referencesInto(catalog, table)
          : [];
      },
    },
    rowsOf(backend, one) {
      if (one.kind === "constraint") {
        return [one, ...derivedConstraints(backend, one)].map((key) =>
          rows.constraintRow(backend, key)
        );
      }
      if (one.kind === "trigger") return triggerConstraintRows(backend.catalog, one);
      if (one.kind === "domain") return rows.domainNotNullRows(backend, one);
      return isTable(one) ? rows.notNullRows(backend, one) : [];
    },
  },
  pg_index: {
    oid: 2610,
    prefix: "ind",
    columns: {
      exrelid: "oid",
      relid: "oid",
      natts: "int2",
      nkeyatts: "int2",
      isunique: "bool",
      nullsnotdistinct: "bool",
      isprimary: "bool",
      isexclusion: "bool",
      immediate: "bool",
      isclustered: "bool",
      isvalid: "bool",
      checkxmin: "bool",
      isready: "bool",
      islive: "bool",
      isreplident: "bool",
      key: "int2vector",
      collation: "oidvector",
      class: "oidvector",
      option: "int2vector",
      exprs: "pg_node_tree",
      pred: "pg_node_tree",
    },
    keys: { indexrelid: withOid, indrelid: partsOf(withOid, "index") },
    rowsOf: (backend, one) => one.kind === "index" ? [rows.indexRow(backend, one)] : [],
  },
  pg_inherits: {
    oid: 2611,
    prefix: "inh",
    columns: { relid: "oid", parent: "oid", seqno: "int4", detachpending: "bool" },
    cachedBy: "definitions",
    keys: { inhrelid: withOid, inhparent: usersOf(withOid) },
    rows: inheritsRows,
  },
  pg_opclass: OPERATOR_CLASSES,
  pg_sequence: {
    oid: 2224,
    prefix: "seq",
    columns: {
      relid: "oid",
      typid: "oid",
      start: "int8",
      increment: "int8",
      max: "int8",
      min: "int8",
      cache: "int8",
      cycle: "bool",
    },
    cachedBy: "definitions",
    keys: { seqrelid: withOid },
    rows: (_, among) => among.ofKind("sequence").map(sequenceRow),
  },
  pg_proc: {
    oid: 1255,
    prefix: "pro",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      owner: "oid",
      lang: "oid",
      cost: "float4",
      rows: "float4",
      variadic: "oid",
      support: "regproc",
      kind: "char",
      secdef: "bool",
      leakproof: "bool",
      isstrict: "bool",
      retset: "bool",
      volatile: "char",
      parallel: "char",
      nargs: "int2",
      nargdefaults: "int2",
      rettype: "oid",
      argtypes: "oidvector",
      allargtypes: "oid[]",
      argmodes: "char[]",
      argnames: "text[]",
      argdefaults: "pg_node_tree",
      trftypes: "oid[]",
      src: "text",
      bin: "text",
      sqlbody: "pg_node_tree",
      config: "text[]",
      acl: "aclitem[]",
    },
    keys: { oid: withOid, proname: withName },
    builtinRows: (backend) => rows.builtinRoutineRows(backend, builtinRoutines(backend)),
    rowsOf: (backend, one) => isRoutine(one) ? [rows.routineRow(backend, one)] : [],
  },
  pg_partitioned_table: {
    oid: 3350,
    prefix: "part",
    columns: {
      relid: "oid",
      strat: "char",
      natts: "int2",
      defid: "oid",
      attrs: "int2vector",
      class: "oidvector",
      collation: "oidvector",
      exprs: "pg_node_tree",
    },
    keys: { partrelid: withOid },
    rows: partitionedRows,
  },
  pg_range: {
    oid: 3541,
    prefix: "rng",
    columns: {
      typid: "oid",
      subtype: "oid",
      multitypid: "oid",
      collation: "oid",
      subopc: "oid",
      canonical: "regproc",
      subdiff: "regproc",
    },
    cachedBy: "definitions",
    rows: (backend) =>
      [
        ...RANGE_FAMILIES.map((
          { range, multirange, subtype },
        ) => [range.oid, multirange.oid, subtype.oid]),
        ...backend.catalog.ranges.map((
          { family, subtype, collation, difference },
        ) => [
          ...family,
          subtype,
          collation && rows.collations(backend)[collation.name],
          difference,
        ]),
      ].map(([typid, multitypid, subtype, collation, subdiff]) => ({
        subdiff,
        collation: collation ?? physical(backend, backend.catalog.type(subtype!)).collation,
        typid,
        multitypid,
        subtype,
        subopc: keyClass(backend, "btree", backend.catalog.type(subtype!)).oid,
      })),
  },
  pg_trigger: {
    oid: 2620,
    prefix: "tg",
    columns: {
      oid: "oid",
      relid: "oid",
      parentid: "oid",
      name: "name",
      foid: "oid",
      type: "int2",
      enabled: "char",
      isinternal: "bool",
      constrrelid: "oid",
      constrindid: "oid",
      constraint: "oid",
      deferrable: "bool",
      initdeferred: "bool",
      nargs: "int2",
      attr: "int2vector",
      args: "bytea",
      qual: "pg_node_tree",
      oldtable: "name",
      newtable: "name",
    },
    keys: {
      // The name of a key's trigger ends in its OID.
      tgname: (catalog, name) => [
        ...withName(catalog, name),
        ...rows.withAddress(catalog, Number(/_(\d+)$/.exec(name as string)?.[1] ?? 0)),
      ],
      tgrelid: (catalog, oid) => [
        ...catalog.children(Number(oid), "trigger"),
        ...catalog.children(Number(oid), "constraint"),
        ...catalog.referencesTo(Number(oid)),
      ],
    },
    rowsOf(backend, one) {
      if (one.kind === "trigger") return [rows.triggerRow(backend, one)];
      return one.kind === "constraint" ? rows.keyTriggerRows(backend, one) : [];
    },
  },
  pg_rewrite: {
    oid: rows.PG_REWRITE,
    columns: {
      oid: "oid",
      rulename: "name",
      ev_class: "oid",
      ev_type: "char",
      ev_enabled: "char",
      is_instead: "bool",
      ev_qual: "pg_node_tree",
      ev_action: "pg_node_tree",
    },
    cachedBy: "definitions",
    keys: { ev_class: anyOf(withOid, partsOf(withOid, "rule")) },
    rows: (backend, among) => among.objects.flatMap((one) => rows.ruleRows(backend, one)),
  },
  pg_depend: {
    oid: 2608,
    columns: {
      classid: "oid",
      objid: "oid",
      objsubid: "int4",
      refclassid: "oid",
      refobjid: "oid",
      refobjsubid: "int4",
      deptype: "char",
    },
    keys: { objid: anyOf(rows.withAddress, definingOwner), refobjid: dependingOn },
    rowsOf: (backend, one) => dependencyRows(backend, one).concat(classDependencies(backend, one)),
    builtinRows: memberRows,
  },
  pg_description: {
    oid: 2609,
    columns: { objoid: "oid", classoid: "oid", objsubid: "int4", description: "text" },
    keys: { objoid: rows.withAddress },
    rowsOf: commentRows,
    builtinRows: initialCommentRows,
  },
  pg_extension: {
    oid: 3079,
    prefix: "ext",
    columns: {
      oid: "oid",
      name: "name",
      owner: "oid",
      namespace: "oid",
      relocatable: "bool",
      version: "text",
      config: "oid[]",
      condition: "text[]",
    },
    rows: (backend) =>
      rows.allOfKind(backend, "extension").map((one) => ({
        ...rows.named(backend, one),
        version: installedVersion(one as InstalledExtension),
        relocatable: isRelocatable(one as InstalledExtension, backend.version),
        ..."dumped" in one && one.dumped &&
          { config: Object.keys(one.dumped).map(Number), condition: Object.values(one.dumped) },
      })),
  },
  pg_am: {
    oid: 2601,
    prefix: "am",
    columns: { oid: "oid", name: "name", handler: "regproc", type: "char" },
    rows: (backend) =>
      [
        { oid: rows.HEAP_METHOD, name: "heap", type: "t" },
        ...[...INDEX_METHODS].filter(([name]) => hasIndexMethod(backend, name)).map((
          [name, oid],
        ) => ({ oid, name, type: "i" })),
      ].map((row) => ({
        ...row,
        handler: functionOid(`${HANDLER_STEMS[row.name] ?? row.name}handler`, backend.version),
      })),
  },
  pg_language: {
    oid: 2612,
    prefix: "lan",
    columns: {
      oid: "oid",
      name: "name",
      owner: "oid",
      ispl: "bool",
      pltrusted: "bool",
      plcallfoid: "oid",
      inline: "oid",
      validator: "oid",
      acl: "aclitem[]",
    },
    rows: (backend) =>
      Object.entries(rows.LANGUAGES).map(([name, oid]) => ({
        oid,
        name,
        owner: BOOTSTRAP_ROLE,
        ispl: name === "plpgsql",
        pltrusted: name === "sql" || name === "plpgsql",
        validator: functionOid(`fmgr_${name}_validator`, backend.version),
        acl: rows.changedPrivileges(backend, "language", name),
      })),
  },
  pg_collation: {
    oid: 3456,
    prefix: "coll",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      owner: "oid",
      provider: "char",
      isdeterministic: "bool",
      encoding: "int4",
      collate: "text",
      ctype: "text",
      iculocale: "text",
      version: "text",
    },
    cachedBy: "definitions",
    rows: (backend) =>
      Object.entries(rows.collations(backend)).map(([name, oid]) => {
        const own = userCollation(backend.catalog, name);
        const { provider, locale, ctype = locale, isLenient, rules } = localeOf(backend, name);
        return {
          oid,
          name: own?.name ?? name,
          namespace: own?.schema ?? PG_CATALOG,
          owner: own ? ownerOf(backend.catalog, own) : BOOTSTRAP_ROLE,
          provider: name === "default" ? "d" : provider === "icu" ? "i" : "c",
          isdeterministic: !isLenient,
          encoding: -1,
          ...name !== "default" &&
            (provider === "icu"
              ? { iculocale: locale, locale, icurules: rules }
              : { collate: locale, ctype }),
        };
      }),
  },
};
