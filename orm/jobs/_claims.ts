/** The statements with which a worker takes jobs, within the limits of their names. */
import type { DriverValue } from "../dialect.ts";
import type { Definition } from "./_definition.ts";
import type { StoredInput } from "./_input_json.ts";
import { NO_ORIGIN, type Origin } from "./_origin.ts";
import { Rates } from "./_rates.ts";
import type { Site } from "./_site.ts";
import type { Phrases, Steps, Values } from "./_statements.ts";
import { TENANT } from "./_store.ts";

const ORDER = "ORDER BY priority DESC, run_at, id";
const HOLDS_PLACE = "state IN ('running', 'cancelling') AND wake_at IS NOT NULL";
/** A text that differs between the groups of a name, and is never empty. */
const GROUP = `${TENANT} || ' ' || "group"`;

/** A job under a lease. */
export interface Claim extends Origin, StoredInput {
  readonly id: string;
  readonly lease: string;
  readonly definition: Definition;
  readonly key: string | null;
  readonly priority: number;
  readonly runAtMs: number;
  readonly failures: number;
  readonly crashes: number;
  /** Whether the worker has learnt that the job was cancelled, or that the lease is lost. */
  isRevoked: boolean;
}

export interface ClaimRequest {
  readonly definitions: ReadonlyMap<string, Definition>;
  /** The most jobs to take, in all and of each name. */
  readonly count: number;
  readonly counts: ReadonlyMap<Definition, number>;
  /** Gets the time until a name's rate allows another start, or `Infinity` if it holds none back. */
  onRateWait(definition: Definition, waitMs: number): void;
}

/** The jobs of a metered name that may start. */
interface Choice {
  readonly rates: Rates;
  /** The group of each job, by its id. */
  readonly groups: Map<string, string>;
}

function inOrder(a: Claim, b: Claim): number {
  return b.priority - a.priority || a.runAtMs - b.runAtMs || (a.id < b.id ? -1 : 1);
}

/** Takes the lease of the most urgent jobs, and returns them in that order. */
export async function claimJobs(site: Site, request: ClaimRequest): Promise<Claim[]> {
  const lease = crypto.randomUUID();
  const values = { lease, leaseMs: site.leaseMs, count: request.count };
  // SQLite has one writer at a time, so a statement that counts and claims needs no other lock.
  const needsLocks = request.counts.keys()
    .some((definition) => site.isSqlite ? definition.isMetered : definition.isLimited);
  const rows = needsLocks
    ? await site.runSteps(claimWithLocks(site.phrases, request, values))
    : (await site.run(...writeClaim(site.phrases, request.counts, new Map(), values))).rows;

  return rows.map((row): Claim => ({
    id: row[0] as string,
    lease,
    definition: request.definitions.get(row[1] as string)!,
    input: row[2] as string | null,
    priority: row[3] as number | null ?? 0,
    runAtMs: row[4] as number,
    failures: row[5] as number | null ?? 0,
    crashes: row[6] as number | null ?? 0,
    isRevoked: false,
    role: row[7] as string | null ?? NO_ORIGIN.role,
    settings: row[8] as string | null ?? NO_ORIGIN.settings,
    bypassesPolicies: row[9] as number | null ?? 0,
    trace: row[10] as string | null,
    types: row[11] as string | null,
    key: row[12] as string | null,
  })).sort(inOrder);
}

/** The claim is a statement of its own, so that it sees those of the locks' previous holders. */
function* claimWithLocks(
  phrases: Phrases,
  request: ClaimRequest,
  values: Values,
): Steps<DriverValue[][]> {
  const { now, texts, skipLocked } = phrases;
  const limited = [...request.counts.keys()].filter(({ isLimited }) => isLimited);
  const { rows: locked } = yield [
    `SELECT name, starts, ${now} FROM groundwork_job_types
    WHERE name IN (${texts(":names")}) ${skipLocked}`,
    { names: JSON.stringify(limited.map(({ name }) => name)) },
  ];

  const counts = new Map(request.counts);
  const choices = new Map<Definition, Choice>();
  for (const definition of limited) {
    const row = locked.find(([name]) => name === definition.name);
    if (row === undefined) counts.set(definition, 0);
    else if (definition.isMetered) {
      const getRate = (group: string) => group === "" ? definition.rate : definition.groupRate;
      const rates = new Rates(row[1] as string, row[2] as number, getRate);
      const groups = yield* choose(phrases, definition, counts.get(definition)!, rates);
      choices.set(definition, { rates, groups });
    }
  }

  const { rows } = yield writeClaim(phrases, counts, choices, values);
  for (const [{ name, rate, groupRate }, { rates, groups }] of choices) {
    const started = rows.filter((row) => row[1] === name);
    if (started.length === 0 || (rate ?? groupRate) === undefined) continue;

    for (const [id] of started) {
      rates.addStart("");
      rates.addStart(groups.get(id as string)!);
    }
    yield [
      "UPDATE groundwork_job_types SET starts = :starts WHERE name = :name",
      { name, starts: String(rates) },
    ];
  }
  for (const [definition, { rates }] of choices) request.onRateWait(definition, rates.getWaitMs());
  return rows;
}

/** Returns the most urgent jobs of a name whose groups have room, each with its group. */
function* choose(
  { texts }: Phrases,
  { name, version, groupConcurrency = Infinity }: Definition,
  count: number,
  rates: Rates,
): Steps<Map<string, string>> {
  const chosen = new Map<string, string>();
  const wanted = Math.min(count, rates.getRoom(""));
  if (wanted <= 0) return chosen;

  const { rows } = yield [
    `SELECT ${GROUP}, count(*) FROM groundwork_jobs WHERE ${HOLDS_PLACE} AND name = :name GROUP BY 1`,
    { name },
  ];
  const running = new Map(rows as [string, number][]);
  const rooms = new Map<string, number>();
  const getRoom = (group: string) =>
    rooms.get(group) ??
      Math.min(groupConcurrency - (running.get(group) ?? 0), rates.getRoom(group));

  // Each further round leaves out at least one more group.
  for (let isFiltered = true; isFiltered && chosen.size < wanted;) {
    const known = new Set([...running.keys(), ...rates.groups(), ...rooms.keys()]);
    const { rows } = yield [
      `SELECT id, ${GROUP} FROM groundwork_jobs
      WHERE state = 'ready' AND name = :name AND version <= :version
        AND ${GROUP} NOT IN (${texts(":full")})
      ${ORDER} LIMIT (SELECT CAST(:wanted AS bigint))`,
      { name, version, wanted, full: JSON.stringify([...known].filter((g) => getRoom(g) <= 0)) },
    ];

    isFiltered = false;
    for (const [id, group] of rows as [string, string][]) {
      if (chosen.has(id) || chosen.size === wanted) continue;
      if (getRoom(group) <= 0) {
        isFiltered = rows.length === wanted;
        continue;
      }
      rooms.set(group, getRoom(group) - 1);
      chosen.set(id, group);
    }
  }
  return chosen;
}

function writeClaim(
  { now, least, greatest, skipLocked, idIn, idInList, list }: Phrases,
  counts: ReadonlyMap<Definition, number>,
  choices: ReadonlyMap<Definition, Choice>,
  common: Values,
): [source: string, values: Values] {
  const values = { ...common };

  // The planner cannot see a limit in a subquery. So it always reads the index in order, even if
  // the statistics are from a time when few jobs were waiting.
  const heads = Array.from(counts, ([definition, count], at) => {
    const { name, version, concurrency, isMetered } = definition;
    values[`name${at}`] = name;
    values[`count${at}`] = count;
    if (isMetered) values[`ids${at}`] = list([...choices.get(definition)?.groups.keys() ?? []]);

    const wanted = `CAST(:count${at} AS bigint)`;
    const room = concurrency === undefined ? wanted : `(
      SELECT ${greatest}(0, ${least}(${wanted}, ${concurrency} - count(*)))
      FROM groundwork_jobs WHERE ${HOLDS_PLACE} AND name = :name${at})`;
    const isPaused = `(SELECT is_paused FROM groundwork_job_types WHERE name = :name${at}) = 1`;
    const candidates = isMetered ? idInList(`:ids${at}`) : `name = :name${at}`;
    return `SELECT * FROM (
      SELECT id, priority, run_at FROM groundwork_jobs
      WHERE state = 'ready' AND ${candidates} AND version <= ${version}
      ${ORDER} LIMIT (SELECT CASE WHEN ${isPaused} THEN 0 ELSE ${room} END) ${skipLocked}
    ) AS head`;
  });

  const chosen = `SELECT id FROM (${heads.join(" UNION ALL ")}) AS heads
    ${ORDER} LIMIT (SELECT CAST(:count AS bigint))`;
  // The usual values come back as nulls, which cost nothing to write and to read.
  return [
    `UPDATE groundwork_jobs SET state = 'running', lease = :lease, wake_at = ${now} + :leaseMs
    WHERE ${idIn(chosen)}
    RETURNING id, name, input, nullif(priority, 0), run_at, nullif(failures, 0), nullif(crashes, 0),
      nullif("role", ''), nullif(settings, '{}'), nullif(bypasses_policies, 0), trace, types, "key"`,
    values,
  ];
}
