// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts each runtime itself.
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { NO_RESPONSE, STATUS_RULES } from "../../git/transport/http_rules.ts";
import { casesOf, compare, drawFaults, testWith } from "./_test_comparison.ts";
import { LOGINS, startGitServers, STORES } from "./_test_git.ts";

/** A host says 401 to a wrong login, which is among the logins. */
const STATUSES = Object.keys(STATUS_RULES).map(Number).filter((status) => status !== 401);
const EXPIRIES = [{ expires_at: "2020-01-01T00:00:00Z" }, { expires_in: -1 }];
/** git-lfs sends a wrong login again without end. */
const RIGHT_LOGINS = Object.keys(LOGINS).filter((name) => name !== "wrong password");
/** git-lfs fails with most of the others, which leaves nothing to compare. */
const LFS_LOGINS = ["none", "user and password", "helper", "user and helper", "netrc"];
const GIT = ["git", "nginx"];
const LFS = [...GIT, "git-lfs"];

function drawGitCase(random) {
  return {
    operation: random.pick(["clone", "push"]),
    login: random.pick(Object.keys(LOGINS)),
    redirect: random.chance(0.25) ? random.pick([301, 302, 303, 307, 308]) : undefined,
    refsType: random.pick(["TYPE", "TYPE; charset=utf-8", "TYPE;charset=UTF-8"]),
    serviceType: random.pick(["TYPE", "TYPE; charset=utf-8", "application/octet-stream"]),
    faults: Array.from({ length: random.below(2) }, () => ({
      step: random.pick(["refs", "service"]),
      status: random.chance(0.4) ? NO_RESPONSE : random.pick(STATUSES),
      isLate: random.chance(0.3),
    })),
  };
}

function drawLfsFault(random) {
  const step = random.pick(["batch", "object", "object", "object", "verify", "expiry"]);
  if (step === "expiry") return { step, fields: random.pick(EXPIRIES) };
  if (step === "object" && random.chance(0.15)) return { step, isCut: true };

  const status = random.pick(random.chance(0.4) ? [NO_RESPONSE, 429, 503] : STATUSES);
  const retryAfter = status === 429 ? random.pick([undefined, 1]) : undefined;
  return { step, status, retryAfter, isLate: random.chance(0.3) };
}

function drawLfsCase(random) {
  const faults = drawFaults(random, () => drawLfsFault(random));
  return {
    operation: random.pick(["clone", "push", "push"]),
    login: random.pick(random.chance(0.7) ? LFS_LOGINS : RIGHT_LOGINS),
    store: random.pick(Object.keys(STORES)),
    faults,
    isRetriable: faults.every(({ step }) => step === "object" || step === "expiry"),
    // Where git-lfs cannot log in, its pauses take a minute.
    hasShortPauses: true,
  };
}

testWith(GIT, "Git over HTTP finishes wherever `git` does (seeded)", async () => {
  await using servers = await startGitServers({ hasLfs: false });
  await compare(casesOf(drawSeeds(12), drawGitCase), servers.run);
});

testWith(LFS, "LFS finishes wherever `git-lfs` does (seeded)", async () => {
  await using servers = await startGitServers({ hasLfs: true });
  await compare(casesOf(drawSeeds([7, 10, 11, 13, 14, 15]), drawLfsCase), servers.run);
});

testWith(GIT, "tokens in URLs, charsets and refusals work as in `git`", async () => {
  const logins = ["token", "token and colon", "token as password", "bare percent sign"];
  const scenes = [
    ...logins.map((login) => ({ login, mustFinish: true })),
    { refsType: "TYPE; charset=utf-8", serviceType: "TYPE; charset=utf-8", mustFinish: true },
    { login: "wrong password" },
    ...[403, 404, 503].map((status) => ({ faults: [{ step: "refs", status }] })),
  ];
  await using servers = await startGitServers({ hasLfs: false });
  await compare(scenes.map((scene) => ({ operation: "clone", ...scene })).entries(), servers.run);
});

testWith(LFS, "LFS pushes to each kind of store, and outlasts a bad response", async () => {
  const faults = [
    { step: "batch", status: 429, retryAfter: 1 },
    { step: "object", status: 429, retryAfter: 1 },
    { step: "object", status: 503 },
    { step: "object", status: NO_RESPONSE },
    { step: "expiry", fields: EXPIRIES[0] },
  ];
  const scenes = [
    ...["GitLab", "S3", "S3 after a redirect"].map((store) => ({ store })),
    ...faults.map((fault) => ({ faults: [fault] })),
  ].map((scene) => ({ operation: "push", mustFinish: true, ...scene }));
  await using servers = await startGitServers({ hasLfs: true });
  await compare(scenes.entries(), servers.run);
});
