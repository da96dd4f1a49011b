import { open } from "@groundwork/orm";
import { JobQueue } from "@groundwork/orm/jobs";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { createApp } from "./app.tsx";
import { prepare } from "./messages.ts";

const PASSWORD = "correct horse";

/** Starts the board on a free port, with empty stores in memory. */
async function startBoard() {
  const stack = new AsyncDisposableStack();
  const kv = stack.use(await Deno.openKv(":memory:"));
  const db = stack.use(open("sqlite::memory:"));
  await prepare(db);

  const jobs = new JobQueue();
  const app = createApp(kv, db, jobs);
  stack.use(await jobs.start(db));

  const options = { hostname: "127.0.0.1", port: 0, onListen() {} };
  const server = stack.use(Deno.serve(options, app.fetch));
  return Object.assign(stack, { url: `http://127.0.0.1:${server.addr.port}` });
}

/** A browser with one cookie. */
class Visitor {
  readonly #url: string;
  cookie = "";

  constructor(board: { url: string }) {
    this.#url = board.url;
  }

  /** Gets a page, or posts a form. */
  async send(path: string, form?: Record<string, string>) {
    const response = await fetch(this.#url + path, {
      method: form ? "POST" : "GET",
      body: form ? new URLSearchParams(form) : null,
      headers: { cookie: this.cookie, origin: this.#url },
      redirect: "manual",
    });
    this.cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? this.cookie;
    const { status, headers } = response;
    return { status, location: headers.get("location"), text: await response.text() };
  }

  async signUp(name: string): Promise<this> {
    assertEquals((await this.send("/signup", { name, password: PASSWORD })).location, "/");
    return this;
  }

  /** Opens the WebSocket. */
  async listen() {
    const socket = new WebSocket(`${this.#url}/live`, { headers: { cookie: this.cookie } });
    const message = new Promise((resolve) => socket.onmessage = ({ data }) => resolve(data));
    const closed = new Promise((resolve) => socket.onclose = ({ reason }) => resolve(reason));
    const isOpen = await new Promise((resolve) => {
      socket.onopen = () => resolve(true);
      socket.onerror = () => resolve(false);
    });
    return { isOpen, message, closed };
  }
}

Deno.test("a guest can neither read, post nor listen", async () => {
  await using board = await startBoard();
  const guest = new Visitor(board);

  assertEquals((await guest.send("/")).location, "/login");
  assertEquals((await guest.send("/messages", { body: "Hi" })).location, "/login");
  assertEquals((await guest.listen()).isOpen, false);
});

Deno.test("an account belongs to the first visitor who takes its name", async () => {
  await using board = await startBoard();
  await new Visitor(board).signUp("ada");
  const other = new Visitor(board);

  const form = { name: "ada", password: "another password" };
  assertStringIncludes((await other.send("/signup", form)).text, "This name is taken.");
  assertStringIncludes((await other.send("/login", form)).text, "Wrong name or password.");

  await other.send("/login", { name: "ada", password: PASSWORD });
  assertStringIncludes((await other.send("/")).text, "<h1>Hello, ada</h1>");
});

Deno.test("a refused profile is shown again, and a saved one can be cleared", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board).signUp("ada");
  const alan = await new Visitor(board).signUp("alan");
  const profile = { nickname: "A", about: "Hi", "skills[0][name]": "Go", "skills[0][years]": ".5" };
  assertEquals((await ada.send("/profile", profile)).location, "/");
  assertStringIncludes((await ada.send("/profile")).text, 'value="0.5"');

  const taken = await alan.send("/profile", profile);
  assertEquals(taken.status, 422);
  assertStringIncludes(taken.text, "<small>is already taken</small>");
  assertStringIncludes(taken.text, 'value=".5"');

  await ada.send("/profile", { nickname: "", about: "" });
  assertEquals((await alan.send("/profile", profile)).location, "/");
});

Deno.test("a message reaches another user as text, until that user logs out", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board).signUp("ada");
  const alan = await new Visitor(board).signUp("alan");
  const live = await alan.listen();

  await ada.send("/messages", { body: "<i>Hi</i>" });
  const item = '<li id="message-1"><b>ada</b>: &lt;i&gt;Hi&lt;/i&gt;</li>';
  assertEquals(await live.message, item);
  assertStringIncludes((await alan.send("/")).text, item);

  const { cookie } = alan;
  await alan.send("/logout", {});
  assertEquals(await live.closed, "Logged out");
  alan.cookie = cookie;
  assertEquals((await alan.send("/")).location, "/login");
  assertEquals((await ada.send("/")).status, 200);
});

Deno.test("any skill can be removed, and a long text gets its field's message", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board).signUp("ada");
  const emptied = { "skills[0][name]": "", "skills[0][years]": "" };
  const profile = {
    nickname: "",
    about: "",
    ...emptied,
    "skills[1][name]": "Go",
    "skills[1][years]": "2",
  };
  assertEquals((await ada.send("/profile", profile)).location, "/");
  assertStringIncludes(
    (await ada.send("/profile")).text,
    'name="skills[0][name]" type="text" value="Go"',
  );

  const long = await ada.send("/profile", { ...profile, about: "茶".repeat(1_900) });
  assertEquals(long.status, 422);
  assertStringIncludes((await new Visitor(board).send("/login")).text, 'title="1 to 20 lower-case');
});

Deno.test("a double click posts a message once", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board).signUp("ada");
  const form = { body: "Only once", token: "a" };
  await Promise.all([ada.send("/messages", form), ada.send("/messages", form)]);
  assertEquals((await ada.send("/")).text.match(/Only once/g)?.length, 1);
});
