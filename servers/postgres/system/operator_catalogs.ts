// The catalogs of the objects that are based on functions.
import { BOOTSTRAP_ROLE } from "../catalog/acl.ts";
import { mentioning } from "../catalog/mentions.ts";
import {
  FIRST_USER_OID,
  inputsOf,
  isOperator,
  isRoutine,
  PG_CATALOG,
  type Routine,
  type UserCast,
  type UserOperator,
} from "../catalog/objects.ts";
import { functionOid, recorded } from "../catalog/recorded.ts";
import type { Name, TypeName } from "../syntax/ast.ts";
import { builtinEntries, builtinRoutines, overloadsNamed } from "./builtin_entries.ts";
import type { BuiltinOperator } from "./recorded_entries.ts";
import { named } from "./catalog_rows.ts";
import {
  amongBuiltins,
  type SystemRow,
  type SystemTable,
  withName,
  withOid,
} from "./system_table.ts";
import { bestMatches } from "../analyzer/overloads.ts";
import { unknown } from "../types/mod.ts";
import type { SystemContext } from "./context.ts";
import { withExtensionSchema } from "../catalog/extensions.ts";
import { extensionAggregateRows } from "./builtins/extension_aggregates.ts";

/** The OID of the function that an aggregate calls with arguments of these types, or 0. */
function partOid(backend: SystemContext, name: Name | undefined, types: number[]): number {
  if (!name) return 0;
  // Only the names of users' functions have been given their schemas.
  const schema = name.schema === undefined ? undefined : backend.names.findSchema(name.schema);
  const candidates = overloadsNamed(backend, name.name, isRoutine)
    .filter((one) => schema === undefined ? "form" in one : one.schema === schema)
    .map((one) => ({ ...one, args: inputsOf(one).map(({ type }) => backend.catalog.type(type)) }))
    .filter(({ args }) => args.length === types.length);
  const [best] = bestMatches(backend, candidates, types.map((oid) => backend.catalog.type(oid)));
  return (best ?? candidates[0])?.oid ?? 0;
}

/** The parts of an aggregate from before format 11, which has only their names. */
function partsByName(backend: SystemContext, routine: Routine): Record<string, number | undefined> {
  const { names } = backend;
  const { functions = {}, ...aggregate } = routine.aggregate!;
  const typeOf = (written?: TypeName) => {
    const name = written && withExtensionSchema(backend.catalog, written);
    return name && names.findType(name) && names.type(name).oid;
  };
  const inputs = inputsOf(routine).map(({ type }) => type);
  const state = typeOf(aggregate.state) ?? unknown.oid;
  const movingState = typeOf(aggregate.movingState) ?? state;
  return {
    stype: typeOf(aggregate.state),
    mstype: typeOf(aggregate.movingState),
    sfunc: partOid(backend, aggregate.transition, [state, ...inputs]),
    finalfunc: partOid(backend, aggregate.final, [state]),
    combinefunc: partOid(backend, functions.combinefunc, [state, state]),
    msfunc: partOid(backend, functions.msfunc, [movingState, ...inputs]),
    minvfunc: partOid(backend, functions.minvfunc, [movingState, ...inputs]),
    mfinalfunc: partOid(backend, functions.mfinalfunc, [movingState]),
  };
}

function aggregateRow(backend: SystemContext, routine: Routine): SystemRow[] {
  if (!routine.aggregate) return [];
  const { oids = partsByName(backend, routine), hints = {}, directArgs, initial } =
    routine.aggregate;
  const usualMode = directArgs === undefined ? "read_only" : "read_write";
  return [{
    fnoid: routine.oid,
    kind: directArgs === undefined ? "n" : "o",
    numdirectargs: directArgs,
    transfn: oids.sfunc,
    finalfn: oids.finalfunc,
    combinefn: oids.combinefunc,
    serialfn: oids.serialfunc,
    deserialfn: oids.deserialfunc,
    mtransfn: oids.msfunc,
    minvtransfn: oids.minvfunc,
    mfinalfn: oids.mfinalfunc,
    finalextra: "finalfunc_extra" in hints,
    mfinalextra: "mfinalfunc_extra" in hints,
    finalmodify: MODIFY_CODES[hints.finalfunc_modify ?? usualMode],
    mfinalmodify: MODIFY_CODES[hints.mfinalfunc_modify ?? usualMode],
    sortop: oids.sortop,
    transtype: oids.stype,
    transspace: Number(hints.sspace) | 0,
    mtranstype: oids.mstype,
    mtransspace: Number(hints.msspace) | 0,
    initval: initial,
    minitval: hints.minitcond,
  }];
}

const MODIFY_CODES: Record<string, string> = { read_only: "r", shareable: "s", read_write: "w" };

function operatorRow(backend: SystemContext, operator: UserOperator | BuiltinOperator): SystemRow {
  const { types, hints, routine } = operator;
  const sibling = (name: string | undefined, operands: number[]) =>
    backend.catalog.ofKind("operator").find((one) =>
      one.name === name && one.types.join() === operands.join()
    )?.oid;
  return {
    ...named(backend, operator),
    kind: types.length > 1 ? "b" : "l",
    canmerge: "merges" in hints,
    canhash: "hashes" in hints,
    left: types.at(-2),
    right: types.at(-1),
    result: "result" in operator ? operator.result : backend.functionByOid(routine).result.oid,
    com: sibling(hints.commutator, types.toReversed()),
    negate: sibling(hints.negator, types),
    code: routine,
    rest: functionOid(hints.restrict ?? "", backend.version),
    join: functionOid(hints.join ?? "", backend.version),
  };
}

function castRow({ oid, types: [source, target], routine, context }: UserCast): SystemRow {
  const method = routine ? "f" : oid < FIRST_USER_OID ? "b" : "i";
  return { oid, source, target, func: routine, context: context[0], method };
}

export const OPERATOR_CATALOGS: Record<string, SystemTable> = {
  pg_aggregate: {
    oid: 2600,
    prefix: "agg",
    columns: {
      fnoid: "regproc",
      kind: "char",
      numdirectargs: "int2",
      transfn: "regproc",
      finalfn: "regproc",
      combinefn: "regproc",
      serialfn: "regproc",
      deserialfn: "regproc",
      mtransfn: "regproc",
      minvtransfn: "regproc",
      mfinalfn: "regproc",
      finalextra: "bool",
      mfinalextra: "bool",
      finalmodify: "char",
      mfinalmodify: "char",
      sortop: "oid",
      transtype: "oid",
      transspace: "int4",
      mtranstype: "oid",
      mtransspace: "int4",
      initval: "text",
      minitval: "text",
    },
    cachedBy: "definitions",
    builtinRows: (backend) => [
      ...recorded("aggregates", backend.version),
      ...builtinRoutines(backend).flatMap((routine) => extensionAggregateRows(backend, routine)),
    ],
    rows: (backend) =>
      mentioning<Routine>(backend.catalog, "aggregate").flatMap((one) =>
        aggregateRow(backend, one)
      ),
  },
  pg_operator: {
    oid: 2617,
    prefix: "opr",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      owner: "oid",
      kind: "char",
      canmerge: "bool",
      canhash: "bool",
      left: "oid",
      right: "oid",
      result: "oid",
      com: "oid",
      negate: "oid",
      code: "regproc",
      rest: "regproc",
      join: "regproc",
    },
    keys: { oid: withOid, oprname: withName },
    builtinRows: (backend) =>
      builtinEntries(backend).flatMap((one) =>
        one.kind === "operator" ? [{ ...operatorRow(backend, one), ...one.facts }] : []
      ),
    rowsOf: (backend, one) => isOperator(one) ? [operatorRow(backend, one)] : [],
  },
  pg_conversion: {
    oid: 2607,
    prefix: "con",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      owner: "oid",
      forencoding: "int4",
      toencoding: "int4",
      proc: "regproc",
      default: "bool",
    },
    hasFixedBuiltins: true,
    builtinRows: ({ version }) =>
      recorded("conversions", version).map((row) => (
        { ...row, namespace: PG_CATALOG, owner: BOOTSTRAP_ROLE, default: true }
      )),
    rows: (backend) =>
      backend.catalog.ofKind("conversion").map((one) => ({
        ...named(backend, one),
        forencoding: one.encodings[0],
        toencoding: one.encodings[1],
        proc: one.routine,
        default: one.isDefault,
      })),
  },
  pg_cast: {
    oid: 2605,
    prefix: "cast",
    columns: {
      oid: "oid",
      source: "oid",
      target: "oid",
      func: "oid",
      context: "char",
      method: "char",
    },
    keys: { castsource: amongBuiltins },
    builtinRows: (backend) =>
      builtinEntries(backend).flatMap((one) =>
        one.kind === "cast" ? [one.facts ?? castRow(one)] : []
      ),
    rows: ({ catalog }) => catalog.ofKind("cast").map(castRow),
  },
};
