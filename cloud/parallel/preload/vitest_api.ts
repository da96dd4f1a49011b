/**
 * The parts of the API of Vitest 2 to 5 that leave nothing for the next file, after the reset. Any other part
 * ends the worker when it is used. A name may be added here only with a case in `../_test_api.ts`.
 */

const HOOKS = ["beforeAll", "beforeEach", "afterEach", "afterAll", "aroundAll", "aroundEach"];
const MODIFIERS = [
  "each",
  "for",
  "skipIf",
  "runIf",
  "concurrent",
  "sequential",
  "skip",
  "only",
  "todo",
];

/** The safe exports of the package, and the safe members of four of them. */
export const SAFE_API: Readonly<
  Record<"vitest" | "vi" | "expect" | "test" | "describe", readonly string[]>
> = {
  vitest: [
    ...["vi", "vitest", "expect", "test", "it", "describe", "suite"],
    ...HOOKS,
    ...["onTestFailed", "onTestFinished", "inject"],
    ...["assert", "assertType", "expectTypeOf", "createExpect"],
    // Its objects are compared, so a plug-in ends the worker.
    "chai",
  ],
  vi: [
    ...["fn", "spyOn", "mocked", "mockObject", "isMockFunction", "when", "isWhenChain"],
    ...["clearAllMocks", "resetAllMocks", "restoreAllMocks"],
    ...["mock", "unmock", "doMock", "doUnmock", "hoisted", "importActual", "importMock"],
    ...["resetModules", "dynamicImportSettled"],
    ...["stubGlobal", "stubEnv", "unstubAllGlobals", "unstubAllEnvs"],
    ...["useFakeTimers", "useRealTimers", "isFakeTimers", "setTimerTickMode"],
    ...["setSystemTime", "getMockedSystemTime", "getRealSystemTime"],
    ...["advanceTimersByTime", "advanceTimersByTimeAsync", "advanceTimersToNextFrame"],
    ...["advanceTimersToNextTimer", "advanceTimersToNextTimerAsync"],
    ...["runAllTimers", "runAllTimersAsync", "runAllTicks"],
    ...["runOnlyPendingTimers", "runOnlyPendingTimersAsync", "getTimerCount", "clearAllTimers"],
    ...["setConfig", "resetConfig", "waitFor", "waitUntil", "defineHelper"],
  ],
  expect: [
    ...["extend", "addEqualityTesters", "getState", "setState", "assertions", "hasAssertions"],
    ...["soft", "poll", "assert", "fail", "unreachable"],
    ...["any", "anything", "closeTo", "stringContaining", "stringMatching", "schemaMatching"],
    ...["arrayContaining", "objectContaining", "toSatisfy", "toBeOneOf"],
  ],
  test: [...MODIFIERS, ...HOOKS, "fails", "extend", "override", "describe", "suite"],
  describe: [...MODIFIERS, "shuffle"],
};

/** The members of `test` and `describe` that link their modifiers. They are not public. */
const CHAIN_MEMBERS = ["fn", "withContext", "setContext", "mergeContext"];

/** Returns the names of the functions of an installed Vitest that are not known to be safe. */
export function listUnsafe(part: keyof typeof SAFE_API, holder: object): string[] {
  const isChain = part === "test" || part === "describe";
  const known = [...SAFE_API[part], ...isChain ? CHAIN_MEMBERS : []];
  return Object.entries(Object.getOwnPropertyDescriptors(holder))
    .filter(([, { value, get }]) => part === "vitest" || typeof (value ?? get) === "function")
    .map(([name]) => name).filter((name) => !known.includes(name));
}
