/** Starts a project's containers side by side, each after those that it depends on. */
import { messageOf } from "../../_internal/message_of.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { deadline, sleep, systemClock } from "../../_internal/time.ts";
import { HostError } from "./host_error.ts";
import type { HostedContainer } from "./hosted_container.ts";
import type { Caller, ServiceFailure } from "./project_operations.ts";
import { PATIENCE, type Patience } from "./set_up.ts";

/** How long a service waits for another to complete. */
const COMPLETION_MS = 600_000;
/** How much of a failed set-up container's output is shown. */
const SHOWN_LINES = 10;
const POLL_MS = 50;

/** Options of {@linkcode startInOrder}. */
export interface StartOptions {
  /** Those that stay running if another fails to start, since they ran before. */
  readonly spared: ReadonlySet<string | undefined>;
  /** Whether a set-up container that fails is an error, even if no service waits for it. */
  readonly isStrict?: boolean;
  /** Whether it waits for health checks: of those that a service needs healthy, or of all if it is strict. */
  readonly checksHealth?: boolean;
  /** Docker waits for no set-up. But our servers are ready so soon that a script's next step would overtake it. */
  readonly patience?: Patience;
}

function failureOf({ spec }: HostedContainer, cause: unknown): ServiceFailure {
  return Object.assign(new Error(messageOf(cause), { cause }), { service: spec.service! });
}

/** Whether a set-up container has failed, for good or so far. */
function isFailing({ state, record, retries }: HostedContainer): boolean {
  return state === "exited" ? record.exitCode !== 0 : (retries?.count ?? 0) > 0;
}

function describeExit({ spec, state, record, retries, log }: HostedContainer): string {
  const decoder = new TextDecoder();
  const output = log.chunks().filter(({ timeMs }) => timeMs >= record.startedMs!)
    .map(({ bytes }) => decoder.decode(bytes, { stream: true })).join("");
  const lines = output.split("\n").filter((line) => line !== "").slice(-SHOWN_LINES);
  const ending = state === "exited" ? record.exitCode : `${retries?.lastExitCode}, and restarts`;
  return [`${spec.service} has exited with code ${ending}`, ...lines].join("\n  ");
}

/** Returns the error for a set-up that has failed. Its last line says what is missing. */
async function failureOfSetUp(container: HostedContainer): Promise<ServiceFailure> {
  const exit = container.spec.server ? [] : [describeExit(container)];
  return failureOf(
    container,
    [...exit, ...await container.setUp?.describeMissing() ?? []].join("\n"),
  );
}

/** Returns the containers that each one waits for. */
function orderOf(containers: readonly HostedContainer[]): Map<HostedContainer, HostedContainer[]> {
  const named = ({ spec }: HostedContainer) => {
    const names = [...spec.compose?.dependsOn.map(({ name }) => name) ?? [], spec.server?.joins];
    return containers.filter((other) => names.includes(other.spec.service));
  };
  const allBefore = (container: HostedContainer): Set<HostedContainer> => {
    const found = new Set(named(container));
    for (const other of found) for (const next of named(other)) found.add(next);
    return found;
  };

  const circular = containers.find((container) => allBefore(container).has(container));
  if (circular !== undefined) {
    throw failureOf(circular, `${circular.spec.service} depends on itself, through depends_on`);
  }

  // A set-up container that names no dependency counts on being slower than the servers.
  const isServer = ({ spec }: HostedContainer) => spec.server !== undefined;
  const early = containers.filter((one) => isServer(one) && [...allBefore(one)].every(isServer));
  return new Map(containers.map((one) => [one, [...named(one), ...isServer(one) ? [] : early]]));
}

/** Waits for the attempt that a failing set-up container is making. It is good if it succeeds, or lasts. */
async function recovers(
  job: HostedContainer,
  waitMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const endMs = systemClock.monotonic() + waitMs;
  const count = job.retries?.count;
  const isTrying = () => job.status === "running" && job.retries?.count === count;

  while (isTrying() && !signal.aborted && systemClock.monotonic() < endMs) await sleep(POLL_MS);
  return isTrying() || !isFailing(job);
}

/** @throws {ServiceFailure} For the first container that cannot start. Those that it has started then stop. */
export async function startInOrder(
  containers: readonly HostedContainer[],
  { spared, isStrict, checksHealth, patience = PATIENCE }: StartOptions,
  { tell, signal }: Caller,
): Promise<void> {
  const order = orderOf(containers);
  const starts = new Map<HostedContainer, Promise<void>>();
  const setUps = new Map<HostedContainer, Promise<void>>();
  const abandoned = new AbortController();
  const say = (text: string) => tell({ type: "note", text });
  const started: HostedContainer[] = [];
  const failed = Promise.withResolvers<void>();
  let failure: unknown;
  const fail = (error: unknown): void => {
    failure ??= error;
    failed.resolve();
    abandoned.abort();
  };
  const giveUp = () => fail(signal.reason);

  function waitForSetUp(container: HostedContainer): Promise<void> {
    return getOrInsert(setUps, container, async () => {
      if (started.includes(container)) await container.setUp?.wait(say, patience, abandoned.signal);
    });
  }

  async function waitForHealth(container: HostedContainer): Promise<void> {
    await waitForSetUp(container);
    if (failure !== undefined) return;
    const { health, spec } = container;
    if (!checksHealth || health === undefined || spec.server === undefined) return;
    await health.checked;
    while (health.status === "starting" && failure === undefined) await sleep(POLL_MS);
    if (health.status !== "unhealthy") return;
    const output = health.results.at(-1)?.output.trim();
    throw failureOf(container, `${spec.service} is unhealthy${output ? `: ${output}` : ""}`);
  }

  async function waitFor(other: HostedContainer, { spec }: HostedContainer): Promise<void> {
    await start(other);
    const dependency = spec.compose?.dependsOn.find(({ name }) => name === other.spec.service);
    if (dependency?.condition === "service_healthy") await waitForHealth(other);
    if (other.spec.server && !spec.server) await waitForSetUp(other);
    if (dependency?.condition === "service_completed_successfully") {
      await waitForEnd(other, spec.service!);
    }
  }

  async function waitForEnd(job: HostedContainer, waiter: string): Promise<void> {
    const { service } = job.spec;
    const endless = () =>
      failureOf(job, `${waiter} needs ${service} to complete, but that does not end`);
    const notice = systemClock.after(
      patience.quietMs,
      () => say(`${waiter} waits for ${service} to complete`),
    );
    // One that restarts without a limit may never complete, so the user is told why.
    const reminder = systemClock.every(patience.stuckMs, () => {
      if (job.setUp?.isSettled && job.state === "running") fail(endless());
      if (!isFailing(job)) return;
      reminder.cancel();
      say(`${waiter} still waits: ${describeExit(job)}`);
    });

    const end = Promise.race([job.wait(), failed.promise]);
    const exitCode = await deadline(end, COMPLETION_MS, () => fail(endless()));
    notice.cancel();
    reminder.cancel();
    if (exitCode) throw await failureOfSetUp(job);
  }

  async function startAfterOthers(container: HostedContainer): Promise<void> {
    await Promise.all(order.get(container)!.map((other) => waitFor(other, container)));
    if (failure !== undefined) return;
    const isNew = await container.start(say).catch((cause) => {
      const isRemoved = cause instanceof HostError && cause.code === "not_found";
      const removal = `Cannot start ${container.spec.service}: another command has removed it`;
      throw failureOf(container, isRemoved ? removal : cause);
    });
    if (container.status === "paused") {
      throw failureOf(
        container,
        `Cannot start ${container.spec.service}: it is paused; unpause it`,
      );
    }
    if (isNew) started.push(container);
    tell({ type: "change", name: container.spec.name, word: isNew ? "Started" : "Running" });
  }

  function start(container: HostedContainer): Promise<void> {
    if (!starts.has(container)) starts.set(container, startAfterOthers(container).catch(fail));
    return starts.get(container)!;
  }

  signal.addEventListener("abort", giveUp);
  await Promise.all(containers.map(start));
  if (isStrict) await Promise.all(containers.map((one) => waitForHealth(one).catch(fail)));
  const jobs = containers.filter(({ spec }) => spec.server === undefined);
  await Promise.all(containers.map(waitForSetUp));
  const broken = started.find(({ spec, setUp }) => spec.server && setUp?.hasFailed);
  if (isStrict && broken !== undefined) fail(await failureOfSetUp(broken));

  // One that an earlier command has started may still be restarting.
  for (const job of jobs) {
    if (failure !== undefined || !isFailing(job)) continue;
    if (!isStrict) say(describeExit(job));
    else if (!await recovers(job, patience.stuckMs, signal)) fail(await failureOfSetUp(job));
  }
  signal.removeEventListener("abort", giveUp);

  for (const { setUp } of failure === undefined ? containers : []) {
    for (const text of await setUp?.describeMissing() ?? []) {
      tell({ type: "note", text, isLast: true });
    }
  }
  if (failure === undefined) return;
  await Promise.all(
    started.filter(({ spec }) => !spared.has(spec.service)).map((one) => one.stop()),
  );
  throw failure;
}
