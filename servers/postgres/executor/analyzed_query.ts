import { analyzePlannable } from "../analyzer/modifications.ts";
import type { Relation } from "../analyzer/relations.ts";
import { Analysis, type Parameters, Scope } from "../analyzer/scope.ts";
import { SqlError } from "../sql_error.ts";
import type { Plannable } from "../syntax/ast.ts";
import { type Based, Basis } from "./basis.ts";
import type { ExecutorContext } from "./context.ts";
import { CompiledQuery, resultFields } from "./query.ts";
import type { ResultField } from "./result.ts";

export function analysisOf(
  backend: ExecutorContext,
  parameters: Parameters,
): Analysis<ExecutorContext> {
  const { types, open } = parameters;
  // An enum may have gained labels since the last analysis.
  if (open) types.forEach((type, i) => types[i] = type && backend.typeByOid(type.oid));
  return new Analysis(backend, parameters);
}

export function copyParameters(parameters: Parameters): Parameters {
  return { ...parameters, types: [...parameters.types] };
}

/** Refuses `$1 IS NULL OR a = $1`, where a parameter gets its type too late for an earlier use. */
function checkUntypedUses({ untypedUses, parameters }: Analysis): void {
  for (const [position, index] of untypedUses ?? []) {
    if (!parameters.types[index]) continue;
    throw new SqlError("42P08", `could not determine data type of parameter $${index + 1}`, {
      position,
    });
  }
}

/** A statement whose names and types are resolved, and that has no plan yet. */
export class AnalyzedQuery {
  readonly basis: Basis;
  readonly analysis: Analysis<ExecutorContext>;
  /** The parameters before any type was inferred, which are part of a plan's key. */
  readonly declared: Parameters;
  /** Whether the analysis has read the clock, or given a notice or a denial, as the next must too. */
  readonly isSingleUse: boolean;
  readonly #scope: Scope<ExecutorContext>;
  readonly #relation: Relation;
  #fields: readonly ResultField[] | undefined;
  #isConsumed = false;

  /** Fills in the types of open parameters. */
  constructor(
    backend: ExecutorContext,
    query: Plannable,
    parameters: Parameters,
    literals: Partial<Pick<Analysis, "lifted" | "literals">>,
  ) {
    const { noticeCount } = backend;
    this.declared = copyParameters(parameters);
    const { basis, value: { scope, relation } } = Basis.record(backend, (shared) => {
      const scope = new Scope(Object.assign(analysisOf(shared, parameters), literals));
      return { scope, relation: analyzePlannable(scope, query) };
    });
    checkUntypedUses(scope.analysis);
    const { refusal, denial, hasClockLiteral } = scope.analysis;
    if (refusal) throw refusal;

    this.basis = basis;
    this.analysis = scope.analysis;
    this.isSingleUse = hasClockLiteral || denial !== undefined || backend.noticeCount > noticeCount;
    this.#scope = scope;
    this.#relation = relation;
  }

  get fields(): readonly ResultField[] {
    return this.#fields ??= resultFields(this.#relation.columns);
  }

  /** Whether `compile()` may be called. Planning changes the tree, even if it fails. */
  isCurrent({ names }: ExecutorContext): boolean {
    return !this.#isConsumed && this.basis.isFrom(names) && !this.analysis.hasDetachingPartition;
  }

  /** Plans and compiles the statement for all sessions that its basis holds for. */
  compile(backend: ExecutorContext): Based<CompiledQuery> {
    this.#isConsumed = true;
    return this.basis.extend(backend, () => new CompiledQuery(this.#scope, this.#relation));
  }
}
