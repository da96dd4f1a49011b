import { type App, type Context, HttpError } from "@groundwork/std/web/app";
import { rateLimit, SlidingLog } from "@groundwork/std/web/rate_limit";
import * as pages from "./account_pages.tsx";
import type { Auth } from "./auth.ts";
import { acceptsHtml } from "./layout.tsx";

export type Variables = { login: Auth["$Infer"]["Session"] };

/** Each form has the fields of an endpoint of Better Auth, which validates and authorizes them. */
const GUEST_FORMS = [
  { path: "/signup", Page: pages.SignUp, endpoint: "mail-link", next: "/login?sent" },
  { path: "/welcome", Page: pages.Welcome, endpoint: "sign-up/email" },
  { path: "/login", Page: pages.LogIn, endpoint: "sign-in/email" },
  { path: "/oidc", Page: pages.LogIn, endpoint: "sign-in/social" },
  { path: "/forgot", Page: pages.Forgot, endpoint: "request-password-reset", next: "/login?sent" },
  { path: "/reset", Page: pages.Reset, endpoint: "reset-password", next: "/login?changed" },
];
const USER_FORMS = [
  { path: "/new", Page: pages.Create, endpoint: "organization/create", next: "/" },
  { path: "/invite", Page: pages.Invite, endpoint: "organization/invite-member", next: "/?sent" },
  { path: "/join", Page: pages.Join, endpoint: "organization/accept-invitation", next: "/" },
  { path: "/logout", Page: pages.LogOut, endpoint: "sign-out", next: "/login" },
];

function copyCookies(c: Context, headers: Headers): void {
  for (const cookie of headers.getSetCookie()) c.header("set-cookie", cookie, "append");
}

/** Resolves the page to return to after a login. The home page replaces one of another origin. */
function resolveCallback(address: unknown, origin: string): string {
  const url = URL.parse(String(address ?? "/"), origin)?.href;
  return url?.startsWith(`${origin}/`) ? url : `${origin}/`;
}

/** Serves a form, and passes it on as JSON. Without `next`, it leads to `callbackURL`. */
function addForm(app: App<Variables>, auth: Auth, form: typeof GUEST_FORMS[number]): void {
  const { path, Page, endpoint, next } = form;
  const origin = auth.options.baseURL; // csrf() has checked the browser's own
  app.get(path, (c) => c.html(<Page values={Object.fromEntries(c.url.searchParams)} />));

  app.post(path, rateLimit(new SlidingLog({ limit: 20, windowMs: 60_000 })), async (c) => {
    const values = await c.req.parseBody();
    const callbackURL = resolveCallback(values.callbackURL, origin);
    const cookie = c.req.headers.get("cookie") ?? "";
    const headers = { cookie, origin, "content-type": "application/json" };
    const init = { method: "POST", headers, body: JSON.stringify({ ...values, callbackURL }) };
    const response = await auth.handler(new Request(`${origin}/api/auth/${endpoint}`, init));
    if (response.status >= 500) throw new Error(`Better Auth failed at ${endpoint}`);

    const { message, url } = await response.json();
    if (!response.ok) return c.html(<Page values={values} problem={message} />, 422);
    copyCookies(c, response.headers);
    return c.redirect(next ?? url ?? callbackURL, 303);
  });
}

/** Adds the pages for accounts and organizations. All routes that follow need a login. */
export function addAccounts(app: App<Variables>, auth: Auth): void {
  // Links and the provider need only GET. A POST would get past the forms' rate limit.
  app.get("/api/auth/*", (c) => auth.handler(c.req));
  for (const form of GUEST_FORMS) addForm(app, auth, form);

  app.use(async (c, next) => {
    const found = await auth.api.getSession({ headers: c.req.headers, returnHeaders: true });
    if (found.response === null) {
      if (!acceptsHtml(c)) throw new HttpError(401);
      const callbackURL = c.method === "GET" ? c.url.pathname + c.url.search : "/";
      return c.redirect(`/login?${new URLSearchParams({ callbackURL })}`, 303);
    }
    copyCookies(c, found.headers);
    c.set("login", found.response);
    return next();
  });
  for (const form of USER_FORMS) addForm(app, auth, form);
}
