// @ts-nocheck: tests need no type annotations
/** Uses of Vitest's API that leave as much behind as they can, and what a file can observe of them. */

/** Vitest 2 ignores `useFakeTimers()` while any timer is faked, and real timers would then race. */
const FAKE =
  "vi.useRealTimers(); vi.useFakeTimers({ now: 0 }); const tick = vi.fn(); setTimeout(tick, 10); setTimeout(tick, 20);";
const SPY = 'vi.spyOn(globalThis, "fetch");';
const STUB = 'vi.stubGlobal("fetch", function fake() {});';
const RATE = '(await import("./late.mjs")).rate()';

const timers = (call, count) => [{
  body: `${FAKE} await vi.${call}; expect(tick).toHaveBeenCalledTimes(${count});`,
}];
const matcher = (value, call) => [{ body: `expect(${value}).toEqual(expect.${call});` }];
const hook = (name) => [{ top: `${name}(() => { mark(); });` }];
const around = (name) => [{ top: `${name}(async (run) => { mark(); await run(); });` }];
const definition = (call) => [{ top: `${call}("defined", () => { mark(); });` }];
const suite = (call) => [{
  top: `${call}("defined", () => { beforeEach(() => { mark(); }); test("inner", () => {}); });`,
}];
const body = (...bodies) => bodies.map((body) => ({ body }));

function modifiersOf(name, define) {
  const calls = ["each([1])", "for([1])", "skipIf(false)", "runIf(true)"];
  return Object.fromEntries(
    [...calls, "concurrent", "sequential", "skip", "todo"]
      .map((call) => [`${name}.${call.split("(")[0]}`, define(`${name}.${call}`)]),
  );
}

/**
 * The uses of each function. One has code for the `top` level of a file, or for the `body` of a test, which fails
 * if the function has no effect. It may need a version, `since`.
 */
export const USES = {
  "vi": body("vi.fn()();"),
  "vitest": body("api.vitest.fn()();"),
  "expect": body('expect({ id: 1 }).toMatchInlineSnapshot(`\n{\n  "id": 1,\n}\n`);'),
  "test": definition("test"),
  "it": definition("it"),
  "describe": suite("describe"),
  "suite": suite("suite"),
  "beforeAll": hook("beforeAll"),
  "beforeEach": hook("beforeEach"),
  "afterEach": hook("afterEach"),
  "afterAll": hook("afterAll"),
  "aroundAll": around("aroundAll"),
  "aroundEach": around("aroundEach"),
  "onTestFailed": body("onTestFailed(mark);"),
  "onTestFinished": body("onTestFinished(mark);"),
  "inject": body('expect(api.inject("nothing")).toBe(undefined);'),
  "assert": body("api.assert.equal(1, 1);"),
  "assertType": body("api.assertType(1);"),
  "expectTypeOf": body("api.expectTypeOf(1).toBeNumber();"),
  "createExpect": body("api.createExpect().extend({ toLeak: () => ({ pass: true }) });"),
  "chai": body("api.chai.config.truncateThreshold = 7; api.chai.expect(1).to.equal(1);"),

  "vi.fn": body("globalThis.fetch = vi.fn(); console.log = vi.fn();"),
  "vi.spyOn": body(
    SPY,
    `${STUB} ${SPY}`,
    'vi.spyOn(Date, "now").mockReturnValue(0); vi.spyOn(performance, "now"); vi.spyOn(crypto, "randomUUID");',
    'vi.spyOn(process.stdout, "write"); vi.spyOn(process, "cwd"); vi.spyOn(process, "title", "get");',
    'vi.spyOn(counter, "name").mockReturnValue("spy"); vi.spyOn(counter.client, "send");',
  ),
  "vi.mocked": body("vi.mocked(vi.fn()).mockReturnValue(1);"),
  "vi.mockObject": body(
    "expect(vi.mockObject({ rate: () => 1, counter }).rate()).toBe(undefined);",
  ),
  "vi.isMockFunction": body("expect(vi.isMockFunction(vi.fn())).toBe(true);"),
  "vi.when": body('vi.when(vi.spyOn(counter, "name")).calledWith().thenReturn("when");'),
  "vi.isWhenChain": body("expect(vi.isWhenChain(1)).toBe(false);"),
  "vi.clearAllMocks": body("vi.clearAllMocks();"),
  "vi.resetAllMocks": body("vi.resetAllMocks();"),
  "vi.restoreAllMocks": body('vi.restoreAllMocks(); expect(fetch.name).not.toBe("fake");'),

  "vi.mock": [
    {
      top: 'vi.mock("./early.mjs", () => ({ rate: () => 19 }));',
      body: "expect(early.rate()).toBe(19);",
    },
    {
      top: 'vi.mock("./early.mjs", { spy: true });',
      body: "expect(early.rate()).toBe(91); early.rate.mockReturnValue(7);",
    },
    {
      top: 'vi.mock("./early.mjs");',
      body: "expect(early.rate()).toBe(undefined); early.rate.mockReturnValue(8);",
    },
    {
      top: 'vi.mock("./early.mjs", () => ({ rate: () => 20 }));',
      body: "expect(early.rate()).toBe(20);",
    },
  ],
  "vi.unmock": [{ top: 'vi.unmock("./late.mjs");' }],
  "vi.doMock": body(
    `vi.doMock("./late.mjs", () => ({ rate: () => 2 })); expect(${RATE}).toBe(2);`,
    `vi.doMock("./late.mjs", { spy: true }); expect(${RATE}).toBe(91);`,
    'vi.doMock("./late.mjs", () => ({ rate: () => 3 }));',
  ),
  "vi.doUnmock": body('vi.doUnmock("./late.mjs");'),
  "vi.hoisted": [{ top: 'vi.hoisted(() => { globalThis.hoisted = "left"; });' }],
  "vi.importActual": body('(await vi.importActual("./late.mjs")).state.count++;'),
  "vi.importMock": body(
    'const { rate } = await vi.importMock("./late.mjs"); expect(rate()).toBe(undefined); rate.mockReturnValue(4);',
    'expect((await vi.importMock("./late.mjs")).rate()).toBe(undefined);',
  ),
  "vi.resetModules": body(
    'const before = await import("./late.mjs"); vi.resetModules();' +
      'expect((await import("./late.mjs")).state).not.toBe(before.state);',
  ),
  "vi.dynamicImportSettled": body('import("./late.mjs"); await vi.dynamicImportSettled();'),

  "vi.stubGlobal": body(STUB, 'vi.stubGlobal("stubbed", 1);'),
  "vi.stubEnv": body('vi.stubEnv("STUBBED", "1"); vi.stubEnv("MODE", "stubbed");'),
  "vi.unstubAllGlobals": body('vi.unstubAllGlobals(); expect(fetch.name).not.toBe("fake");'),
  "vi.unstubAllEnvs": body("vi.unstubAllEnvs(); expect(process.env.STUBBED).toBe(undefined);"),

  "vi.useFakeTimers": body(
    FAKE,
    'vi.useFakeTimers({ toFake: ["Date"], shouldAdvanceTime: true });',
  ),
  "vi.useRealTimers": body(`${FAKE} vi.useRealTimers();`),
  "vi.isFakeTimers": body(`${FAKE} expect(vi.isFakeTimers()).toBe(true);`),
  "vi.setTimerTickMode": body('vi.useFakeTimers(); vi.setTimerTickMode("interval", 1000);'),
  "vi.setSystemTime": body("vi.setSystemTime(0); expect(Date.now()).toBe(0);"),
  "vi.getMockedSystemTime": body("vi.getMockedSystemTime();"),
  "vi.getRealSystemTime": body(`${FAKE} expect(vi.getRealSystemTime()).toBeGreaterThan(1e12);`),
  "vi.advanceTimersByTime": timers("advanceTimersByTime(10)", 1),
  "vi.advanceTimersByTimeAsync": timers("advanceTimersByTimeAsync(10)", 1),
  "vi.advanceTimersToNextFrame": timers("advanceTimersToNextFrame()", 1),
  "vi.advanceTimersToNextTimer": timers("advanceTimersToNextTimer()", 1),
  "vi.advanceTimersToNextTimerAsync": timers("advanceTimersToNextTimerAsync()", 1),
  "vi.runAllTimers": timers("runAllTimers()", 2),
  "vi.runAllTimersAsync": timers("runAllTimersAsync()", 2),
  "vi.runAllTicks": timers("runAllTicks()", 0),
  "vi.runOnlyPendingTimers": timers("runOnlyPendingTimers()", 2),
  "vi.runOnlyPendingTimersAsync": timers("runOnlyPendingTimersAsync()", 2),
  "vi.getTimerCount": body(`${FAKE} expect(vi.getTimerCount()).toBe(2);`),
  "vi.clearAllTimers": timers("clearAllTimers().runAllTimers()", 0),

  "vi.setConfig": [{
    top: `vi.setConfig({ testTimeout: 1 });
      test.fails("is too slow", () => new Promise((resolve) => realSetTimeout(resolve, 200)));
      vi.setConfig({ testTimeout: 199_999 });`,
  }, {
    body:
      "vi.setConfig({ fakeTimers: { now: 5 } }); vi.useFakeTimers(); expect(Date.now()).toBe(5);",
  }],
  "vi.resetConfig": body("vi.setConfig({ hookTimeout: 1 }); vi.resetConfig();"),
  "vi.waitFor": body("await vi.waitFor(() => {});"),
  "vi.waitUntil": body("await vi.waitUntil(() => true);"),
  "vi.defineHelper": body("vi.defineHelper(mark)();"),

  "expect.extend": body(
    "expect.extend({ toLeak: () => ({ pass: true }) }); expect(1).toLeak();",
    "expect.extend({ toBeNaN: () => ({ pass: true }) }); expect(1).toBeNaN();",
  ),
  "expect.addEqualityTesters": body(
    'expect.addEqualityTesters([(one) => one === "one" || undefined]);',
  ),
  "expect.getState": body('expect.getState().custom = "left";'),
  "expect.setState": body('expect.setState({ custom: "left" });'),
  "expect.assertions": [{
    top: 'test("counts", () => { expect.assertions(1); expect(1).toBe(1); });',
  }],
  "expect.hasAssertions": [{
    top: 'test("has", () => { expect.hasAssertions(); expect(1).toBe(1); });',
  }],
  "expect.soft": [{ top: 'test.fails("is soft", () => { expect.soft(1).toBe(2); });' }],
  "expect.poll": body("await expect.poll(() => 1).toBe(1);"),
  "expect.assert": body("expect.assert(true);"),
  "expect.fail": body("expect(() => expect.fail()).toThrow();"),
  "expect.unreachable": body("expect(() => expect.unreachable()).toThrow();"),
  "expect.any": matcher(1, "any(Number)"),
  "expect.anything": matcher(1, "anything()"),
  "expect.closeTo": matcher(1, "closeTo(1)"),
  "expect.stringContaining": matcher('"a"', 'stringContaining("a")'),
  "expect.stringMatching": matcher('"a"', "stringMatching(/a/)"),
  "expect.schemaMatching": matcher(
    1,
    'schemaMatching({ "~standard": { version: 1, validate: (value) => ({ value }) } })',
  ),
  "expect.arrayContaining": matcher("[1]", "arrayContaining([1])"),
  "expect.objectContaining": matcher("{ id: 1 }", "objectContaining({ id: 1 })"),
  "expect.toSatisfy": matcher(1, "toSatisfy(Boolean)"),
  "expect.toBeOneOf": matcher(1, "toBeOneOf([1])"),

  ...modifiersOf("test", definition),
  "test.only": definition("test.only"),
  "test.fails": [{ top: 'test.fails("fails", () => { throw new Error(); });' }],
  "test.extend": [{
    top:
      'test.extend({ marks: [async ({}, use) => { mark(); await use(1); }, { auto: true }] })("extends", () => {});',
  }, {
    top:
      'test.extend({ marks: [async ({}, use) => { await use(1); mark(); }, { auto: true, scope: "file" }] })("extends", () => {});',
    since: 3,
  }],
  "test.override": [{
    top: `{ const extended = test.extend({ value: 1 });
      extended.override({ value: 2 });
      extended("overrides", ({ value }) => expect(value).toBe(2)); }`,
  }, {
    top: 'test.extend({ value: 1 })("is not overridden", ({ value }) => expect(value).toBe(1));',
  }],
  "test.describe": suite("test.describe"),
  "test.suite": suite("test.suite"),
  "test.beforeAll": hook("test.beforeAll"),
  "test.beforeEach": hook("test.beforeEach"),
  "test.afterEach": hook("test.afterEach"),
  "test.afterAll": hook("test.afterAll"),
  "test.aroundAll": around("test.aroundAll"),
  "test.aroundEach": around("test.aroundEach"),

  ...modifiersOf("describe", suite),
  "describe.only": suite("describe.only"),
  "describe.shuffle": suite("describe.shuffle"),
};

/** Returns a call of a function that has no use above. It may well throw. */
export function blindUseOf(name) {
  const argument = "{ test: (value) => value === 'printed', print: () => 'leaked' }";
  return { body: `try { await api.${name}(${argument}); } catch {}` };
}

const SUBJECT = "export const rate = () => 91; export const state = { count: 0 };";

/** Returns the files that the uses in a folder need, besides the package `counter`. */
export function apiFilesIn(folder) {
  return { [`${folder}/early.mjs`]: SUBJECT, [`${folder}/late.mjs`]: SUBJECT };
}

/** The start of a file with such uses. `observe()` gives the same in each new process. */
export const API_HEAD = `
import * as api from "vitest";
import counter from "counter";
import * as early from "./early.mjs";

const realSetTimeout = setTimeout;
const mark = () => void (process.env.MARKS = import.meta.url);
const passes = (check) => { try { check(); return true; } catch { return false; } };
const atTop = { ...expect.getState() };

async function observe() {
  const late = await import("./late.mjs");
  const { hookTimeout, fakeTimers } = globalThis.__vitest_worker__.config;
  const functions = [fetch, console.log, Date.now, performance.now, crypto.randomUUID, process.cwd];
  return {
    clock: [vi.isFakeTimers(), vi.getMockedSystemTime() === null, Date.now() > 1e12],
    mocks: [...functions, process.stdout.write, counter.client.send].map(vi.isMockFunction),
    stubs: [fetch.name, globalThis.stubbed, process.env.STUBBED, import.meta.env.MODE, counter.name()],
    module: [late.rate(), "state" in late && late.state.count],
    hasForeignMark: ![undefined, import.meta.url].includes(process.env.MARKS),
    matchers: ["toLeak" in expect, passes(() => expect(1).toBeNaN()), passes(() => expect("one").toEqual(1))],
    state: [atTop.currentTestName, atTop.custom, expect.getState().custom],
    chai: [api.chai.config.truncateThreshold, "should" in {}],
    config: [hookTimeout, fakeTimers.now],
  };
}`;
