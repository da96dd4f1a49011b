/** The routes. The stores are passed in, so that each test can have its own. */
import type { Database } from "@groundwork/orm";
import type { JobQueue } from "@groundwork/orm/jobs";
import { JsonSchema } from "@groundwork/parser/json";
import { App, type Context } from "@groundwork/web/app";
import { bodyLimit, csrf, FormState, session, validate } from "@groundwork/web/middleware";
import { rateLimit, SlidingLog } from "@groundwork/web/rate-limit";
import { WebSocketRooms } from "@groundwork/web/websocket";
import { logIn, signUp } from "./accounts.ts";
import { addMessage, findMessage, MAX_MESSAGE_LENGTH } from "./messages.ts";
import { BoardPage, LoginPage, MessageItem, ProfilePage } from "./pages.tsx";
import { findProfile, Profile, saveProfile } from "./profiles.ts";

interface Login {
  user: string;
  /** Names the room of this login's sockets, which a logout closes. */
  room: string;
}

const EVERYONE = "everyone";

async function field(c: Pick<Context, "req">, name: string): Promise<string> {
  const value = (await c.req.parseBody())[name];
  return typeof value === "string" ? value : "";
}

/** Runs `save` for the first request with a key. A double click sends the same form twice. */
async function runOnce(kv: Deno.Kv, key: Deno.KvKey, save: () => Promise<void>): Promise<void> {
  const claim = kv.atomic().check({ key, versionstamp: null }).set(key, true, { expireIn: 60_000 });
  if (!(await claim.commit()).ok) return;

  try {
    await save();
  } catch (error) {
    await kv.delete(key);
    throw error;
  }
}

export function createApp(kv: Deno.Kv, db: Database, jobs: JobQueue) {
  const rooms = new WebSocketRooms();
  const announce = jobs.define("announce_message", {
    input: JsonSchema.strict({ type: "integer" }),
    // One at a time, so that the browsers get the messages in order.
    concurrency: 1,
    async run(id, job) {
      const message = await findMessage(job.db, id);
      rooms.broadcast(EVERYONE, await (<MessageItem message={message} />).toHtml());
    },
  });

  const attempts = rateLimit(new SlidingLog({ limit: 10, windowMs: 60_000 }));
  const app = new App()
    .use(csrf())
    .use(bodyLimit({ maxBytes: 65_536 }))
    .use(session<Login>({ store: kv }));

  app.get("/favicon.ico", (c) => c.body(null, 204));
  app.get("/login", (c) => c.html(<LoginPage />));

  for (const [path, check] of [["/login", logIn], ["/signup", signUp]] as const) {
    app.post(path, attempts, async (c) => {
      const name = await field(c, "name");
      const problem = await check(kv, name, await field(c, "password"));
      if (problem !== undefined) return c.html(<LoginPage name={name} problem={problem} />, 400);

      const login = c.get("session");
      login.rotate();
      login.set("user", name);
      login.set("room", login.get("room") ?? crypto.randomUUID());
      return c.redirect("/", 303);
    });
  }

  // The routes below need a login.
  app.use((c, next) => c.get("session").get("user") ? next() : c.redirect("/login", 303));

  app.get("/", (c) => c.html(<BoardPage db={db} user={c.get("session").get("user")!} />));

  app.post("/messages", async (c) => {
    const body = (await field(c, "body")).trim();
    if (body === "" || body.length > MAX_MESSAGE_LENGTH) {
      return c.text(`A message has 1 to ${MAX_MESSAGE_LENGTH} characters.`, 400);
    }

    const user = c.get("session").get("user")!;
    const token = (await field(c, "token")).slice(0, 36) || crypto.randomUUID();
    await runOnce(kv, ["posted", user, token, body], () => addMessage(db, announce, user, body));
    return c.redirect("/", 303);
  });

  app.get("/profile", async (c) => {
    const profile = await findProfile(db, c.get("session").get("user")!);
    return c.html(<ProfilePage form={new FormState(profile)} />);
  });

  app.post(
    "/profile",
    validate(
      { form: Profile, onInvalid: (c, form) => c.html(<ProfilePage form={form} />) },
      async (c, { form }) => {
        await saveProfile(db, c.get("session").get("user")!, form);
        return c.redirect("/", 303);
      },
    ),
  );

  app.ws("/live", (socket, c) => {
    rooms.join(EVERYONE, socket);
    rooms.join(c.get("session").get("room")!, socket);
  });

  app.post("/logout", (c) => {
    const login = c.get("session");
    for (const socket of rooms.members(login.get("room")!)) socket.close(1000, "Logged out");
    login.destroy();
    return c.redirect("/login", 303);
  });

  return app;
}
