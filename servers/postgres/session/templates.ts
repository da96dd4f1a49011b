// The way from the shape of a query to its plan. The template, the literals that are not lifted, the types of the
// parameters, the database, the role and the settings are the key of the plan.
import { LiftableLiterals, LiftedLiterals } from "../analyzer/lifted_literals.ts";
import type { Parameters } from "../analyzer/scope.ts";
import { AnalyzedQuery, copyParameters } from "../executor/analyzed_query.ts";
import type { Based } from "../executor/basis.ts";
import type { Entry } from "../executor/plan_cache.ts";
import type { BoundPlan, PlanSource } from "../executor/prepared.ts";
import type { CompiledQuery } from "../executor/query.ts";
import { attempt } from "../planner/folding.ts";
import { SqlError } from "../sql_error.ts";
import type { Expression, Of, Plannable } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { parseStatements } from "../syntax/statements.ts";
import type { Backend } from "./backend.ts";
import { Shape } from "./statement_shape.ts";

/** Fewer literals are searched for equal ones without a Map. */
const MAX_SEARCHED = 16;

type Literal = Of<Expression, "literal">;
type Query = Of<Statement, "plannable">;
/** For each compared literal that repeats an earlier one, the index of that. */
type Twins = Map<number, number> | undefined;
type SharedPlan = Based<CompiledQuery>;
/** Gives the statement to compile when the cache has no plan for a lifting, if one is wanted. */
type OnMiss = (lifting: Lifting, twins: Twins) => AnalyzedQuery | undefined;

/** One choice of the literals that become parameters. */
interface Lifting {
  readonly id: number;
  readonly isLifted: readonly boolean[];
  /** The indexes of the lifted literals that are in conditions. */
  readonly compared: readonly number[];
  /** The entry that was last used, and the parts of its key. */
  latest?: { variant: string; environment: number; lineage: number; entry: Entry<SharedPlan[]> };
}

let nextLiftingId = 0;

/** The measured memory of a syntax tree with its shape. An analyzed one takes as much again. */
export function treeBytes(sql: string, literalCount: number): number {
  return 1500 + 16 * sql.length + 700 * literalCount;
}

/** The literals among `nodes` that the shape has too, with their indexes in it. */
function placesOf(nodes: Literal[], { texts, positions }: Shape): Map<Literal, number> {
  const indexes = new Map(positions.map((position, i) => [position, i]));
  const places = new Map<Literal, number>();
  for (const node of nodes) {
    // The node of a negative number starts at its sign, which a space may follow.
    const signLength = node.type === "number" && node.text[0] === "-" ? 1 : 0;
    const place = indexes.get(node.pos + signLength) ?? indexes.get(node.pos + 2 * signLength);
    if (place !== undefined && texts[place] === node.text.slice(signLength)) {
      places.set(node, place);
    }
  }
  return places;
}

/** The part that all queries of one shape have in common. */
export class Template {
  /** The ways to plan it with parameters, from the one that serves the most texts. */
  readonly liftings: Lifting[] = [];
  /** The way to plan it for the very literals. */
  readonly exact: Lifting;

  /** `statement` and `shape` are those of the first text, whose literals may be others. */
  constructor(readonly statement: Query, readonly shape: Shape) {
    this.exact = this.#lifting([], []);
    if (shape.texts.length === 0 || /\$\d/.test(shape.key)) return;

    const literals = new LiftableLiterals(statement.query);
    const stored = [...placesOf(literals.stored, shape).values()];
    const compared = [...new Set(placesOf(literals.compared, shape).values())];
    if (compared.length > 0) this.liftings.push(this.#lifting(stored, compared));
    if (stored.length > 0) this.liftings.push(this.#lifting(stored, []));
  }

  #lifting(stored: number[], compared: number[]): Lifting {
    const lifted = new Set([...stored, ...compared]);
    return {
      id: nextLiftingId++,
      isLifted: this.shape.texts.map((_, i) => lifted.has(i)),
      compared,
    };
  }
}

/** One text of a template, whose literals are `texts`. */
export class TemplateUse implements PlanSource {
  #query: Plannable | undefined;

  constructor(
    readonly backend: Backend,
    readonly sql: string,
    readonly template: Template,
    readonly texts: readonly string[],
    query?: Plannable,
  ) {
    this.#query = query;
  }

  get query(): Plannable {
    return this.#query ??= (parseStatements(this.sql, this.backend.version)[0] as Query).query;
  }

  cachedPlan(parameters: Parameters, mayLift: boolean): BoundPlan | undefined {
    return this.#firstPlan(parameters, mayLift, () => undefined);
  }

  plan(parameters: Parameters, mayLift: boolean, analyzed?: AnalyzedQuery): BoundPlan {
    return this.#firstPlan(parameters, mayLift, (lifting, twins) => {
      const isExact = lifting === this.template.exact;
      if (isExact && analyzed) return analyzed;
      const lifted = isExact ? undefined : this.#lift(lifting, twins);
      return new AnalyzedQuery(this.backend, this.query, copyParameters(parameters), { lifted });
    })!;
  }

  /** After any error with lifted literals, the text is analyzed as it is, which gives the error its position. */
  #firstPlan(parameters: Parameters, mayLift: boolean, onMiss: OnMiss): BoundPlan | undefined {
    const { liftings, exact } = this.template;
    const { noticeCount } = this.backend;
    for (const lifting of mayLift && parameters.types.length === 0 ? liftings : []) {
      const bound = attempt(() => this.#bind(this.#find(lifting, parameters, onMiss)));
      if (bound) return bound;
      this.backend.withdrawNotices(noticeCount);
    }
    const plan = this.#find(exact, parameters, onMiss);
    return plan && { plan, literals: undefined };
  }

  #bind(plan: SharedPlan | undefined): BoundPlan | undefined {
    if (!plan?.basis.isShared || !plan.value.isGeneric) return undefined;
    return { plan, literals: plan.value.analysis.lifted!.bind(this.texts) };
  }

  #find(lifting: Lifting, parameters: Parameters, onMiss: OnMiss): SharedPlan | undefined {
    const { names: { environment }, database: { plans, lineage } } = this.backend;
    const twins = this.#twins(lifting);
    const variant = this.#variantOf(lifting, parameters, twins);
    const { latest } = lifting;
    const isLatest = latest?.variant === variant && latest.environment === environment &&
      latest.lineage === lineage;
    const known = isLatest && this.#choose(latest.entry);
    if (known) return known;

    const key = `plan ${lifting.id} ${environment} ${lineage}${variant}`;
    const entry = plans.entryOf<CompiledQuery>(key);
    if (entry) lifting.latest = { variant, environment, lineage, entry };
    const cached = entry && this.#choose(entry);
    if (cached) return cached;

    const analyzed = onMiss(lifting, twins);
    return analyzed && this.#compile(key, analyzed);
  }

  #choose(entry: Entry<SharedPlan[]>): SharedPlan | undefined {
    const { backend, backend: { names } } = this;
    for (const plan of entry.use() ?? []) {
      if (plan.basis.holdsIn(names) && plan.value.suits(backend)) return plan;
    }
  }

  #compile(key: string, analyzed: AnalyzedQuery): SharedPlan {
    const { noticeCount } = this.backend;
    const plan = analyzed.compile(this.backend);
    plan.basis.grow(treeBytes(this.sql, this.texts.length));

    const { hasClockLiteral, denial } = plan.value.analysis;
    // The next statement must read the clock, and give the error or the notice, itself.
    const isSingleUse = analyzed.isSingleUse || hasClockLiteral || denial ||
      this.backend.noticeCount > noticeCount;
    const { names, database: { plans } } = this.backend;
    if (!isSingleUse) return plans.keep(key, plan, names);

    plans.compilations.unshared++;
    return plan;
  }

  /** The part of the key that this text decides. It is mostly empty. */
  #variantOf({ isLifted }: Lifting, { types, open }: Parameters, twins: Twins): string {
    let variant = open ? " open" : "";
    for (const type of types) variant += ` ${type?.oid}`;
    for (let place = 0; place < isLifted.length; place++) {
      if (!isLifted[place]) variant += `\0${this.texts[place]}\0`;
    }
    return twins ? `${variant} = ${[...twins]}` : variant;
  }

  #twins({ compared }: Lifting): Twins {
    const { texts, template: { shape: { classes } } } = this;
    if (compared.length < 2) return undefined;

    let twins: Twins;
    const firsts = compared.length > MAX_SEARCHED ? new Map<string, number>() : undefined;
    for (const place of compared) {
      const text = texts[place]!;
      if (firsts && !firsts.has(text)) firsts.set(text, place);
      const first = firsts?.get(text) ?? compared.find((other) => texts[other] === text)!;
      if (first !== place && classes[first] === classes[place]) {
        (twins ??= new Map()).set(place, first);
      }
    }
    return twins;
  }

  #lift({ isLifted, compared }: Lifting, twins: Twins): LiftedLiterals {
    const shape = new Shape(this.sql);
    const literals = new LiftableLiterals(this.query);
    const nodes = compared.length > 0
      ? [...literals.stored, ...literals.compared]
      : literals.stored;
    const places = [...placesOf(nodes, shape)].filter(([, place]) => isLifted[place]);

    // Another literal may change how the text is read, as one within a comment can.
    const found = new Set(places.map(([, place]) => place));
    if (
      shape.key !== this.template.shape.key || isLifted.some((is, place) => is && !found.has(place))
    ) {
      throw new SqlError("XX000", "the statement does not fit its template");
    }
    const shared = places.map(([node, place]) => [node, twins?.get(place) ?? place] as const);
    return new LiftedLiterals(new Map(shared), compared.length > 0);
  }
}
