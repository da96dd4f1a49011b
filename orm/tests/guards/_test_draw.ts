/** Draws a case: models, guards, a change of the models, and a way to apply it. */
import { Random } from "../../../_internal/random.ts";
import { drawSql, type Guard, GUARDS } from "./_test_guards.ts";
import { type Change, CHANGES, type Design, FIRST_DESIGN } from "./_test_models.ts";

/** The places where a guard is made, in the order in which they run. */
export const ORIGINS = ["models", "migration", "hand"] as const;
export type Origin = typeof ORIGINS[number];

/** A guard of a case. */
export interface Placed {
  readonly guard: Guard;
  readonly origin: Origin;
  readonly sql: string;
}

/** A case. */
export interface Case {
  /** `shadow` is `migrate` with a shadow database in place of the SQL engine. */
  readonly way: "migrate" | "shadow" | "push";
  /** Whether the tables' owner migrates, or else the superuser. */
  readonly isOwner: boolean;
  readonly guards: readonly Placed[];
  readonly changes: readonly Change[];
}

/** The share of the guards that a case has. In a dense case, one refusal can hide other faults. */
const DENSITIES = [0.05, 0.15, 0.25, 0.4];

function drawGuards(random: Random, { way, isOwner }: Case, declarable: Guard[]): Placed[] {
  // Without some cases that nobody has touched by hand, a refusal would always have an excuse.
  const origins = random.chance(0.25) ? ORIGINS.slice(0, 2) : ORIGINS;
  const density = random.pick(DENSITIES);
  const placed = new Map<string, Placed>();

  for (const guard of GUARDS) {
    if (!random.chance(guard.share ?? density)) continue;
    if (guard.needsSuperuser && isOwner) continue;
    const needed = (guard.needs ?? []).map((name) => placed.get(name)?.origin);
    if (needed.includes(undefined)) continue;

    const contradicts = guard.contradictsModels ||
      placed.get(guard.rewrites ?? "")?.origin === "models";
    const possible = origins.filter((origin, at) =>
      needed.every((other) => ORIGINS.indexOf(other!) <= at) &&
      (origin !== "models" || declarable.includes(guard)) &&
      (!guard.isOnlyByHand || origin === "hand") &&
      (!contradicts || (origin === "hand" && way !== "push"))
    );
    if (possible.length === 0) continue;

    const picked = random.chance(0.5) ? possible[0]! : random.pick(possible);
    // A migration would declare this option too, and its way back would then take it off.
    const isImplied = Object.values(INVOKERS).includes(guard.name) && possible.includes("models");
    const origin = picked === "hand" && isImplied ? "migration" : picked;
    placed.set(guard.name, { guard, origin, sql: drawSql(guard, random) });
  }
  return [...placed.values()];
}

/** The changes that add one guard to the models, or take one away. */
function guardChanges({ way, isOwner, guards }: Case, declarable: readonly Guard[]): Change[] {
  const hasStoredRows = isOwner && guards.some(({ guard }) => guard.name === "materialized view");
  return declarable.filter(({ declared }) => declared !== "view").flatMap((guard): Change[] => {
    const { name, needs = [] } = guard;
    const origin = guards.find((placed) => placed.guard === guard)?.origin;
    const isNeeded = guards.some((placed) => placed.guard.needs?.includes(name));
    // A push never drops a policy, so it could not take one away again.
    if (isNeeded || (way === "push" && guard.sql.includes("POLICY"))) return [];
    // This changes the result of the owner's next refresh, so both the old and the new rows are right.
    if (hasStoredRows && name === "forced row security") return [];

    if (origin === "models") {
      return [{ name: `remove ${name}`, to: {}, needs: [name], removes: guard }];
    }
    const isByHand = origin === "hand" || guards.some((placed) => placed.guard.restates === name);
    return isByHand ? [] : [{ name: `declare ${name}`, to: {}, needs, adds: guard }];
  });
}

function drawChanges(random: Random, drawn: Case, declarable: readonly Guard[]): Change[] {
  // If a guard was rewritten by hand, a change of its model has no right result.
  const rewritten = drawn.guards.map(({ guard }) => guard.rewrites);
  const declared = declaredIn(drawn.guards).filter((name) => !rewritten.includes(name));
  const isPossible = ({ name, needs = [] }: Change) =>
    needs.every((guard) => declared.includes(guard)) &&
    // A push takes no renames.
    (drawn.way !== "push" || !name.startsWith("rename"));

  const ofGuards = guardChanges(drawn, declarable).filter(isPossible);
  const changes = ofGuards.length > 0 && random.chance(0.35) ? [random.pick(ofGuards)] : [];
  const gone = changes[0]?.removes?.name ?? "";

  for (const count = 1 + random.below(3); changes.length < count;) {
    const taken = changes.flatMap(({ to }) => Object.keys(to));
    const isFree = ({ to, needs }: Change) =>
      Object.keys(to).every((key) => !taken.includes(key)) && !needs?.includes(gone);
    changes.push(random.pick(CHANGES.filter(isPossible).filter(isFree)));
  }
  return changes;
}

function declaredIn(guards: readonly Placed[]): string[] {
  return guards.filter(({ origin }) => origin === "models").map(({ guard }) => guard.name);
}

/** Draws the case of a seed. */
export function drawCase(seed: number): Case {
  const random = new Random(seed);
  const way = random.pick(["migrate", "migrate", "shadow", "push"] as const);
  const empty: Case = { way, isOwner: random.chance(0.3), guards: [], changes: [] };

  const declarable = GUARDS.filter(({ declared }) => declared !== undefined);
  const guarded = { ...empty, guards: drawGuards(random, empty, declarable) };
  return { ...guarded, changes: drawChanges(random, guarded, declarable) };
}

/** The guards of a case after its changes. */
export function guardsAfter({ guards, changes }: Case): Placed[] {
  const added = changes.flatMap(({ adds }) => adds ?? []);
  const replaced = [...added, ...changes.map(({ removes }) => removes)];
  const withoutRemoved = (placed: Placed): Placed =>
    changes.some(({ removes }) => removes && removes.name === placed.guard.restates)
      ? { ...placed, sql: placed.sql.replace(/WITH \(.*?\)/, "") }
      : placed;
  return [
    ...guards.filter(({ guard }) => !replaced.includes(guard)).map(withoutRemoved),
    ...added.map((guard): Placed => ({ guard, origin: "models", sql: String(guard.sql) })),
  ];
}

/** The guards that set `security_invoker`, by their views. */
const INVOKERS = { all_tickets: "security_invoker", top_tickets: "options of the outer view" };

/** Those of them that no guard sets. The models must turn them off, since the default is on. */
function bypassingIn(guards: readonly Placed[]): string[] {
  const isSet = (view: string) =>
    guards.some(({ guard, sql }) => guard.object === view && /security_invoker = true/.test(sql));
  return Object.entries(INVOKERS).flatMap(([view, name]) => isSet(view) ? [] : name);
}

/** The designs before and after the changes of a case. */
export function designsOf(drawn: Case): { before: Design; after: Design } {
  const { way, guards, changes } = drawn;
  const lackedBy = (present: readonly Placed[]) =>
    changes.flatMap(({ adds, removes }) => adds ?? removes ?? [])
      .filter((guard) => way === "push" && present.every((placed) => placed.guard !== guard))
      .map(({ name }) => name);
  const guarded = (present: readonly Placed[]) => ({
    declared: declaredIn(present),
    turnedOff: [...lackedBy(present), ...bypassingIn(present)],
  });

  const before = Object.assign({ ...FIRST_DESIGN }, ...changes.map(({ from }) => from));
  const after = Object.assign({ ...before }, ...changes.map(({ to }) => to));
  return {
    before: { ...before, ...guarded(guards) },
    after: { ...after, ...guarded(guardsAfter(drawn)) },
  };
}

/** Whether the way there and the way back of a case let a tenant see or do more. */
export function weakeningOf({ guards, changes }: Case): { there: boolean; back: boolean } {
  const added = changes.find(({ adds }) => guards.every(({ guard }) => guard !== adds) && adds)
    ?.adds;
  const removed = changes.find(({ removes }) => removes)?.removes;
  const isNarrowed = changes.some(({ to }) => to.isPolicyNarrow);
  return {
    there: added?.declared === "permits" || removed?.declared === "restricts",
    back: added?.declared === "restricts" || removed?.declared === "permits" || isNarrowed,
  };
}

/** The guards that a refusal names, among those that the history does not know. A push has no history. */
export function namedBy({ way, guards }: Case, refusal: string): string[] {
  return guards
    .filter(({ origin }) => origin === "hand" || (origin === "migration" && way === "push"))
    .filter(({ guard }) => new RegExp(String.raw`\b${guard.object}\b`).test(refusal))
    .map(({ guard }) => guard.name);
}

/** Removes guards from a case, together with the guards and changes that need them. */
export function without(drawn: Case, names: readonly string[]): Case {
  const gone = new Set(names);
  for (const { guard } of drawn.guards) {
    if (guard.needs?.some((name) => gone.has(name))) gone.add(guard.name);
  }
  return {
    ...drawn,
    guards: drawn.guards.filter(({ guard }) => !gone.has(guard.name)),
    changes: drawn.changes.filter(({ name, needs = [] }) =>
      ![name, ...needs].some((each) => gone.has(each))
    ),
  };
}

/** Removes guards and changes from a case for as long as it still fails. */
export async function shrink(
  drawn: Case,
  fails: (smaller: Case) => Promise<boolean>,
): Promise<Case> {
  const names = [...drawn.changes, ...drawn.guards.map(({ guard }) => guard)].map(({ name }) =>
    name
  );
  const size = ({ guards, changes }: Case) => guards.length + changes.length;
  const groups = [names];

  let smallest = drawn;
  for (let group; (group = groups.pop()) !== undefined;) {
    const smaller = without(smallest, group);
    if (size(smaller) === size(smallest)) continue;

    const half = group.length >> 1;
    if (smaller.changes.length > 0 && await fails(smaller)) smallest = smaller;
    else if (half > 0) groups.push(group.slice(0, half), group.slice(half));
  }
  return smallest;
}

/** Describes a case for the message of a failure. */
export function describeCase({ way, isOwner, guards, changes }: Case): string {
  return [
    `${way}, as ${isOwner ? "the owner" : "the superuser"}`,
    ...guards.map(({ origin, sql }) => `by ${origin}: ${sql.replaceAll(/\s+/g, " ")}`),
    ...changes.map(({ name }) => `change: ${name}`),
  ].join("\n");
}
