import {
  HEALTH_PATHS,
  Inbox,
  type MailSnapshot,
  type MailStore,
} from "../../../servers/mail/internal.ts";
import type { RouteHandler } from "../../../web/mod.ts";
import type { Driver, DriverContext, Server } from "../../drivers/driver.ts";
import { appOf, type HttpDoor, openHttpDoor } from "../../drivers/http_door.ts";
import { MAIL, type MailSettings } from "./definition.ts";
import { inboxSite } from "./_inbox_site.ts";
import { inboxOptionsOf } from "./_settings.ts";

/** A mail catcher behind its doors. */
export interface OpenMail extends Server<MailSnapshot> {
  readonly store: MailStore;
}

type Context = DriverContext<MailSettings, MailSnapshot>;

/** The inbox polls, and so do health checks. */
const QUIET = /^\/(?:live|assets\/.*|livez|readyz|(?:api\/)?healthz)$/;

function openInboxDoor(context: Context, inbox: Inbox): Promise<HttpDoor> {
  const handler = inbox.createHandler(inboxSite(inbox.store));
  const respond: RouteHandler = ({ req, info }) => handler(req, info);
  const app = appOf(context, MAIL.name, {
    isQuiet: (path) => QUIET.test(path),
    beforePassword: (open) => HEALTH_PATHS.forEach((path) => open.get(path, respond)),
  });
  app.all("/*", respond);
  return openHttpDoor(context, "inbox", {}, app.fetch);
}

async function open(context: Context): Promise<OpenMail> {
  const { settings, folder, data, clock, doors, log } = context;
  const password = context.stack?.access?.password;
  await using resources = new AsyncDisposableStack();
  const inbox = resources.use(
    await Inbox.open(`${MAIL.factory}()`, {
      ...inboxOptionsOf(settings),
      ...password !== undefined && { password },
      ...folder !== undefined && { dataDir: folder },
      clock,
      log,
    }),
  );
  const { store } = inbox;
  if (data !== undefined) await store.restore(data);

  await doors.openSockets(MAIL.name, {}, (socket) => inbox.serveSmtp(socket));
  const http = await openInboxDoor(context, inbox);
  // Waits for a message end first, or the shutdown would wait for them.
  resources.defer(async () => void await Promise.all([inbox.disconnect(), http.shutdown()]));
  const owned = resources.move();

  return {
    store,
    capture: () => store.capture(),
    restore: (snapshot) => store.restore(snapshot),
    afterJump: () => store.expire(),
    setReadOnly: (isReadOnly) => void (store.isFull = isReadOnly),
    check: () =>
      store.database.failure ? Promise.reject(store.database.failure) : Promise.resolve(),
    stats() {
      const { connections, messages, storedBytes, accepted, refused } = inbox.stats();
      return {
        connections,
        messages,
        disk_bytes: storedBytes,
        messages_accepted_total: accepted,
        messages_rejected_total: refused,
      };
    },
    backup: async (target) => void await store.database.checkpoint(target),
    async verify() {
      const { problems: [first] } = await store.database.verify();
      if (first !== undefined) throw first;
    },
    close: () => owned.disposeAsync(),
  };
}

/** The driver of the mail catcher. */
export const driver: Driver<MailSettings, MailSnapshot, OpenMail> = { definition: MAIL, open };
