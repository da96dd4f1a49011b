// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts each runtime itself.
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { status } from "../../rpc/grpc/mod.ts";
import { ERROR_TABLE } from "../../servers/etcd/_test_internal.ts";
import { casesOf, compare, drawFaults, testWith } from "./_test_comparison.ts";
import { ROOT, startEtcdServers } from "./_test_etcd.ts";

const PROGRAMS = ["etcdctl", "nginx"];
const TEXTS = Object.keys(ERROR_TABLE);
const UNAVAILABLE = TEXTS.filter((text) => ERROR_TABLE[text].code === status.UNAVAILABLE);
const RECOVERABLE = TEXTS.filter((text) => ERROR_TABLE[text].recovery !== undefined);
const STEPS = { get: "range", put: "put", del: "deleteRange" };
/** Who refuses `Maintenance.Status`, and how. */
const STATUS_REFUSALS = [undefined, "etcd", "nginx 403", "nginx 404"];

function drawFault(random, operation) {
  if (random.chance(0.25)) return { step: "authenticate", error: random.pick(UNAVAILABLE) };

  const error = random.pick(random.pick([[undefined], TEXTS, UNAVAILABLE, RECOVERABLE]));
  const mayBeLate = error === undefined || error.startsWith("request timed out");
  return { step: STEPS[operation], error, isLate: mayBeLate && random.chance(0.5) };
}

/** A known difference: `etcdctl` signs in again and again, where ours reports the second refusal. */
function withOneInvalidToken(faults) {
  const first = faults.find(({ error }) => error === "invalid auth token");
  return faults.filter((fault) => fault === first || fault.error !== "invalid auth token");
}

function drawCase(random) {
  const operation = random.pick(Object.keys(STEPS));
  return {
    operation,
    hasAuth: random.chance(0.5),
    user: random.pick([ROOT, ROOT, ROOT, ROOT, undefined, { ...ROOT, password: "wrong" }]),
    refuser: random.pick(STATUS_REFUSALS),
    members: random.pick([1, 2]),
    faults: withOneInvalidToken(drawFaults(random, () => drawFault(random, operation))),
  };
}

testWith(PROGRAMS, "`EtcdClient` finishes wherever `etcdctl` does (seeded)", async () => {
  await using stack = new AsyncDisposableStack();
  await compare(casesOf(drawSeeds(12), drawCase), await startEtcdServers(stack));
});

testWith(PROGRAMS, "`EtcdClient` needs neither authentication nor `Status`", async () => {
  const scenes = [
    { user: ROOT },
    ...STATUS_REFUSALS.slice(1).map((refuser) => ({ hasAuth: true, user: ROOT, refuser })),
  ].map((scene) => ({ operation: "put", mustFinish: true, ...scene }));
  await using stack = new AsyncDisposableStack();
  await compare(scenes.entries(), await startEtcdServers(stack));
});
