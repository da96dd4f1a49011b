import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import type { Clock } from "../../_internal/time.ts";
import { SessionError, type TabSession, TabSessions } from "./tab_sessions.ts";

class Session implements TabSession {
  transaction: TabSession["transaction"] = "idle";
  isClosed = false;
  readonly cancelled = Promise.withResolvers<void>();

  cancel(): Promise<void> {
    return Promise.resolve(this.cancelled.resolve());
  }

  close(): void {
    this.isClosed = true;
  }
}

function setUp() {
  let tick = () => {};
  const timer = { unref: () => timer, cancel: () => tick = () => {} };
  const clock = { every: (_: number, run: () => void) => (tick = run) && timer };
  const sessions = new TabSessions<Session>(clock as unknown as Clock);
  const session = new Session();
  const id = sessions.add(session);
  const wait = (seconds: number, isRenewed = false) => {
    for (let second = 0; second < seconds; second++) {
      if (isRenewed) sessions.renew(id);
      tick();
    }
  };
  return { sessions, session, id, wait };
}

const { signal } = new AbortController();

Deno.test("`TabSessions` closes a session that is not renewed, and runs nothing in its name", async () => {
  const { sessions, session, id, wait } = setUp();
  wait(3_600, true);
  assertEquals([session.isClosed, sessions.stateOf(id)], [false, "idle"]);

  wait(20);
  assertEquals([session.isClosed, sessions.stateOf(id)], [true, "ended"]);
  await assertRejects(
    () => sessions.use(id, signal, () => Promise.resolve()),
    SessionError,
    "has ended",
  );
});

Deno.test("`TabSessions` closes a transaction that an open tab has left for 15 minutes", async () => {
  const { sessions, session, id, wait } = setUp();
  session.transaction = "open";
  wait(800, true);
  await sessions.use(id, signal, () => Promise.resolve(wait(2_000, true)));
  wait(900, true);
  assertEquals(sessions.stateOf(id), "open");

  wait(1, true);
  assertEquals(session.isClosed, true);
});

Deno.test("`TabSessions.use()` takes one request at a time, and cancels that of a client that leaves", async () => {
  const { sessions, id } = setUp();
  const client = new AbortController();
  const running = sessions.use(id, client.signal, ({ cancelled }) => cancelled.promise);
  await assertRejects(
    () => sessions.use(id, signal, () => Promise.resolve()),
    SessionError,
    "busy",
  );

  client.abort();
  await running;
  assertEquals(await sessions.use(id, signal, () => Promise.resolve(1)), 1);
});

Deno.test("`TabSessions.add()` closes a session over the limit", () => {
  const { sessions } = setUp();
  for (let count = 1; count < 32; count++) sessions.add(new Session());
  const extra = new Session();
  assertThrows(() => sessions.add(extra), SessionError);
  assertEquals(extra.isClosed, true);
});
