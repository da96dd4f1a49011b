import { assertRejects } from "@std/assert";
import type { Case } from "./case.ts";
import { checkCase } from "./check_case.ts";

const BASE = { task: "Add", peer: "Peer", theirs: () => 2, result: 2 };
const reason = "A reason.";

function refuse(): never {
  throw new Error("Cannot add");
}

const ROWS: { name: string; given: Partial<Case>; failure?: string }[] = [
  { name: "an equal result", given: { ours: () => Promise.resolve(2) } },
  { name: "another result", given: { ours: () => 3 }, failure: "not equal" },
  { name: "an unlisted refusal", given: { ours: refuse }, failure: "was refused: Cannot add" },
  {
    name: "a refusal that prevents a loss",
    given: { ours: refuse, difference: { kind: "protective", reason, error: /add/ } },
  },
  {
    name: "a refusal that is called harmless",
    given: { ours: refuse, difference: { kind: "harmless", reason, error: /add/ } },
    failure: "was refused",
  },
  {
    name: "another refusal than the listed one",
    given: { ours: refuse, difference: { kind: "open", reason, error: /subtract/ } },
    failure: "to match",
  },
  {
    name: "a listed result",
    given: { ours: () => 3, difference: { kind: "harmless", reason, result: 3 } },
  },
  {
    name: "another result than the listed one",
    given: { ours: () => 4, difference: { kind: "harmless", reason, result: 3 } },
    failure: "not the listed one",
  },
  {
    name: "a difference that is gone",
    given: { ours: () => 2, difference: { kind: "open", reason, error: /add/ } },
    failure: "is gone",
  },
  { name: "a missing feature", given: { difference: { kind: "missing", reason } } },
  {
    name: "a refusal that is called a missing feature",
    given: { ours: refuse, difference: { kind: "missing", reason, error: /add/ } },
    failure: "have no program",
  },
  {
    name: "a result that the peer does not give",
    given: { ours: () => 3, result: 3 },
    failure: "not the stated one",
  },
];

for (const { name, given, failure } of ROWS) {
  Deno.test(`checkCase() ${failure === undefined ? "accepts" : "fails on"} ${name}`, async () => {
    const check = () => checkCase({ ...BASE, ...given });
    await (failure === undefined ? check() : assertRejects(check, Error, failure));
  });
}
