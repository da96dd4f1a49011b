/** The routes and the jobs. */
import type { Database } from "@groundwork/std/orm";
import type { JobQueue } from "@groundwork/std/orm/jobs";
import type { PostgresPool } from "@groundwork/std/orm/postgres";
import type { MiddlewareWith } from "@groundwork/std/web";
import { App, type Context, HttpError } from "@groundwork/std/web/app";
import {
  bodyLimit,
  csrf,
  except,
  FormState,
  secureHeaders,
  validate,
} from "@groundwork/std/web/middleware";
import { WebSocketRooms } from "@groundwork/std/web/websocket";
import { z } from "zod";
import { addAccounts, type Variables } from "./accounts.tsx";
import { createAuth } from "./auth.ts";
import { requireEnv } from "./env.ts";
import { acceptsHtml } from "./layout.tsx";
import { defineMail } from "./mail.ts";
import {
  findLatestMessages,
  findMessage,
  findOrganizations,
  findReaders,
  MAX_FILE_BYTES,
  NewMessage,
  type Organization,
} from "./messages.ts";
import { BoardPage, ErrorPage, HomePage, MessageItem, ProfilePage } from "./pages.tsx";
import { findProfile, Profile, saveProfile } from "./profiles.ts";
import { Bucket } from "./storage.ts";
import { messages } from "./tables.ts";
import { defineWebhook } from "./webhooks.ts";

const MAX_FORM_BYTES = 65_536;

export interface Services {
  db: Database;
  /** The connections of `db`, which Better Auth shares. */
  pool: PostgresPool;
  jobs: JobQueue;
}

export function createApp({ db, pool, jobs }: Services): App<Variables> {
  const { origin } = new URL(requireEnv("APP_URL"));
  const mail = defineMail(jobs);
  const auth = createAuth(pool, origin, async (to, subject, text) => {
    await mail.enqueue(db, { to, subject, text });
  });

  const app = new App<Variables>();
  app.use(secureHeaders({ "cache-control": "no-store" }));
  app.use(csrf());
  app.use(except(["/boards/*"], bodyLimit({ maxBytes: MAX_FORM_BYTES })));
  app.onError((error, c) => {
    if (!(error instanceof HttpError) || !acceptsHtml(c)) throw error;
    return c.html(<ErrorPage error={error} />, { status: error.status, headers: error.headers });
  });
  app.notFound(() => {
    throw new HttpError(404);
  });
  app.get("/favicon.ico", (c) => c.body(null, 204));

  addAccounts(app, auth);
  addProfile(app, db);
  addBoards(app, db, jobs);
  return app;
}

function addProfile(app: App<Variables>, db: Database): void {
  app.get("/profile", async (c) => {
    const profile = await findProfile(db, c.get("login").user.id);
    return c.html(<ProfilePage form={new FormState(profile)} />);
  });

  app.post(
    "/profile",
    validate(
      { form: Profile, onInvalid: (c, form) => c.html(<ProfilePage form={form} />) },
      async (c, { form }) => {
        await saveProfile(db, c.get("login").user.id, form);
        return c.redirect("/", 303);
      },
    ),
  );
}

/** Admits only the members of the organization in the path. */
function requireMember(db: Database): MiddlewareWith<{ organization: Organization }> {
  return async (c, next) => {
    const organizations = await findOrganizations(db, c.get("login").user.id);
    const organization = organizations.find(({ id }) => id === c.param("organizationId"));
    if (organization === undefined) throw new HttpError(404);
    c.set("organization", organization);
    return next();
  };
}

function addBoards(app: App<Variables>, db: Database, jobs: JobQueue): void {
  const bucket = new Bucket();
  const webhook = defineWebhook(jobs);

  const rooms = new WebSocketRooms();
  const sessionIds = new WeakMap<object, string>();
  const announce = jobs.define("announce_message", {
    input: z.object({ organizationId: z.string(), id: z.int() }),
    // One at a time, so that the browsers get the messages in order.
    concurrency: 1,
    async run({ organizationId, id }, job) {
      const message = await findMessage(job.db, organizationId, id);
      if (message === undefined) return;

      // A socket can outlast its login or its membership.
      const sockets = [...rooms.members(organizationId)];
      const readers = await findReaders(job.db, organizationId);
      for (const socket of sockets) {
        if (!readers.has(sessionIds.get(socket)!)) socket.close(1000, "Logged out");
      }
      rooms.broadcast(organizationId, await (<MessageItem message={message} />).toHtml());
    },
  });

  app.get("/", async (c) => {
    const { user } = c.get("login");
    const organizations = await findOrganizations(db, user.id);
    const hasInvited = c.url.searchParams.has("sent");
    return c.html(
      <HomePage name={user.name} organizations={organizations} hasInvited={hasInvited} />,
    );
  });

  const board = app.group("/boards/:organizationId").use(requireMember(db));

  async function showBoard(c: Context, form: FormState): Promise<Response> {
    const organization: Organization = c.get("organization");
    const latest = await findLatestMessages(db, organization.id);
    return await c.html(<BoardPage organization={organization} messages={latest} form={form} />);
  }

  board.get("", (c) => showBoard(c, new FormState()));

  board.post(
    "",
    bodyLimit({ maxBytes: MAX_FILE_BYTES + MAX_FORM_BYTES }),
    validate({ form: NewMessage, onInvalid: showBoard }, async (c, { form }) => {
      const { token, body, file } = form;
      const organizationId = c.get("organization").id;
      const userId = c.get("login").user.id;
      const upload = file &&
        { fileName: file.name, fileKey: await bucket.upload(organizationId, file) };

      // The message and its jobs are stored together, or not at all.
      await db.transaction(async (tx) => {
        const row = await tx.insert(messages)
          .values({ organizationId, userId, token, body, ...upload })
          .onConflict({ columns: [messages.token, messages.body] }).returning().first();
        if (row === undefined) return; // the second of two clicks

        await announce.enqueue(tx, { organizationId, id: row.id });
        const data = { id: row.id, organizationId, userId, body };
        await webhook?.enqueue(tx, { type: "message.created", timestamp: new Date(), data });
      });
      return c.redirect(`/boards/${organizationId}`, 303);
    }),
  );

  board.get(
    "/files/:id",
    validate({ params: z.object({ id: z.coerce.number().int() }) }, async (c, { params }) => {
      const message = await findMessage(db, c.get("organization").id, params.id);
      if (!message?.fileKey || !message.fileName) throw new HttpError(404);
      return await bucket.download(c, message.fileKey, message.fileName);
    }),
  );

  board.ws("/live", (socket, c) => {
    sessionIds.set(socket, c.get("login").session.id);
    rooms.join(c.get("organization").id, socket);
  });
}
