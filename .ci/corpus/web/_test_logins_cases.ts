// @ts-nocheck: tests need no type annotations
/** Cookies, sessions, passwords and tokens. */
import express from "npm:express@5.3.0";
import expressSession from "npm:express-session@1.19.0";
import { Hono } from "npm:hono@4.13.19";
import { basicAuth as honoBasicAuth } from "npm:hono@4.13.19/basic-auth";
import { bearerAuth as honoBearerAuth } from "npm:hono@4.13.19/bearer-auth";
import { getCookie, getSignedCookie, setCookie, setSignedCookie } from "npm:hono@4.13.19/cookie";
import { jwt, sign } from "npm:hono@4.13.19/jwt";
import { App, basicAuth, bearerAuth, jwtAuth, session } from "../../../web/mod.ts";
import { fetchCookies, fetchHeader, overHttp, reply, send } from "./_test_rig.ts";

const SECRET = "a secret that only these cases know";
const YEAR_2100 = 4_102_444_800;
const AS_ADA = { headers: { authorization: `Basic ${btoa("ada:tea:time")}` } };

/** A handler that has an effect, and then responds. */
const perform = (effect) => async (c) => {
  await effect(c);
  return c.text("done");
};

/** Requests `/set`, and then `/get` with the cookies. */
const setThenGet = async (app) => await send(app, "/get", await fetchCookies(app, "/set"));

/** Both programs of a case that sends a token with these claims to a guarded route. */
function withToken(claims, secret = SECRET) {
  async function sendToken(app) {
    return await send(app, "/", {
      headers: { authorization: `Bearer ${await sign(claims, secret, "HS256")}` },
    });
  }
  return {
    peer: "Hono",
    theirs: () =>
      sendToken(
        new Hono().use(jwt({ secret, alg: "HS256" })).get(
          "/",
          (c) => c.text(c.get("jwtPayload").sub),
        ),
      ),
    ours: () =>
      sendToken(
        new App().use(jwtAuth({ key: secret, algorithm: "HS256" })).get("/", (c) =>
          c.text(c.get("jwt").sub)),
      ),
  };
}

function makeExpressSite(value) {
  const app = express().use(
    expressSession({ secret: SECRET, resave: false, saveUninitialized: false }),
  );
  app.get("/set", (req, res) => {
    req.session.value = value;
    res.send("done");
  });
  app.get("/get", (req, res) => res.json({ value: req.session.value ?? null }));
  app.get("/logout", (req, res) => req.session.destroy(() => res.send("done")));
  return overHttp(app);
}

function makeOurSite(value) {
  return new App().use(session())
    .get("/set", perform((c) => c.get("session").set("value", value)))
    .get("/get", (c) => c.json({ value: c.get("session").get("value") ?? null }))
    .get("/logout", perform((c) => c.get("session").destroy()));
}

/** Both programs of a case whose `/set` stores this value in a session. */
function withSession(value, program) {
  return {
    peer: "Express",
    theirs: () => program(makeExpressSite(value)),
    ours: () => program(makeOurSite(value)),
  };
}

export const cases = [
  {
    task: "Set and read a cookie",
    peer: "Hono",
    theirs: () =>
      setThenGet(
        new Hono().get("/set", perform((c) => setCookie(c, "tea", "süß; 100%"))).get("/get", (c) =>
          c.text(getCookie(c, "tea"))),
      ),
    ours: () =>
      setThenGet(
        new App().get("/set", perform((c) => c.setCookie("tea", "süß; 100%"))).get("/get", (c) =>
          c.text(c.cookie("tea"))),
      ),
    result: "süß; 100%",
  },
  {
    task: "Set a cookie without options",
    peer: "Hono",
    theirs: () =>
      fetchHeader(new Hono().get("/", perform((c) => setCookie(c, "a", "1"))), "set-cookie"),
    ours: () =>
      fetchHeader(new App().get("/", perform((c) => c.setCookie("a", "1"))), "set-cookie"),
    result: { status: 200, "set-cookie": "a=1; Path=/" },
    difference: {
      kind: "protective",
      reason:
        "A cookie is `HttpOnly` and `SameSite=Lax`, so an injected script cannot steal it. Pass `httpOnly: false` if your page reads it.",
      result: { status: 200, "set-cookie": "a=1; Path=/; HttpOnly; SameSite=Lax" },
    },
  },
  {
    task: "Read a cookie beside the malformed ones of other scripts",
    peer: "Hono",
    theirs: () =>
      send(new Hono().get("/", (c) => c.text(getCookie(c, "tea"))), "/", {
        headers: { cookie: 'ad={"a":1}; x=%E9; flag; tea=green' },
      }),
    ours: () =>
      send(new App().get("/", (c) => c.text(c.cookie("tea"))), "/", {
        headers: { cookie: 'ad={"a":1}; x=%E9; flag; tea=green' },
      }),
    result: "green",
  },
  {
    task: "Sign a cookie",
    peer: "Hono",
    theirs() {
      const app = new Hono().get(
        "/set",
        perform((c) => setSignedCookie(c, "plan", "free", SECRET)),
      );
      return setThenGet(
        app.get("/get", async (c) => c.text(await getSignedCookie(c, SECRET, "plan"))),
      );
    },
    ours() {
      const app = new App({ cookieKeys: [SECRET] });
      app.get("/set", perform((c) => c.setCookie("plan", "free", { signed: true })));
      return setThenGet(app.get("/get", (c) => c.text(c.cookie("plan", { signed: true }))));
    },
    result: "free",
  },
  {
    task: "Keep a user in a session",
    ...withSession({ name: "Ada", roles: ["admin"] }, setThenGet),
    result: { value: { name: "Ada", roles: ["admin"] } },
  },
  {
    task: "Keep an object with an undefined property in a session",
    ...withSession({ name: "Ada", photo: undefined }, setThenGet),
    result: { value: { name: "Ada" } },
  },
  {
    task: "Keep a row with a date in a session",
    ...withSession({ joinedAt: new Date(0) }, async (app) => ({ set: await send(app, "/set") })),
    result: { set: "done" },
    difference: {
      kind: "protective",
      reason:
        "`set()` throws, since the `Date` would come back as a string, and a deadline compared with `Date.now()` would never pass. Store `getTime()` or `toISOString()`.",
      result: { set: 500 },
    },
  },
  {
    task: "Log out",
    ...withSession("ada", async (app) => {
      const loggedIn = await fetchCookies(app, "/set");
      await send(app, "/logout", loggedIn);
      return await send(app, "/get", loggedIn);
    }),
    result: { value: null },
  },
  {
    task: "Require a password",
    peer: "Hono",
    theirs: () =>
      send(
        new Hono().use(honoBasicAuth({ username: "ada", password: "tea:time" })).get(
          "/",
          reply("in"),
        ),
        "/",
        AS_ADA,
      ),
    ours: () =>
      send(
        new App().use(basicAuth({ users: { ada: "tea:time" } })).get("/", reply("in")),
        "/",
        AS_ADA,
      ),
    result: "in",
  },
  {
    task: "Look up an API token",
    peer: "Hono",
    theirs: () =>
      send(
        new Hono().use(honoBearerAuth({ verifyToken: (token) => Promise.resolve(token === "abc") }))
          .get("/", reply("in")),
        "/",
        { headers: { authorization: "Bearer abc" } },
      ),
    ours: () =>
      send(
        new App().use(bearerAuth({ verify: (token) => Promise.resolve(token === "abc") })).get(
          "/",
          reply("in"),
        ),
        "/",
        { headers: { authorization: "Bearer abc" } },
      ),
    result: "in",
  },
  { task: "Check a JWT", ...withToken({ sub: "ada", exp: YEAR_2100 }), result: "ada" },
  { task: "Refuse an expired JWT", ...withToken({ sub: "ada", exp: 1 }), result: 401 },
  {
    task: "Accept a JWT without `exp`",
    ...withToken({ sub: "ada" }),
    result: "ada",
    difference: {
      kind: "protective",
      reason:
        "The request gets 401, since a stolen token would open the account for ever. Add `exp`, or pass `allowNoExpiry: true`.",
      result: 401,
    },
  },
  {
    task: "Check a JWT with a short secret",
    ...withToken({ sub: "ada", exp: YEAR_2100 }, "secret"),
    result: "ada",
    difference: {
      kind: "protective",
      reason:
        "`jwtAuth()` throws for a secret under 16 bytes, since anyone with one token could guess it offline and forge logins. Use a longer secret.",
      error: /16 bytes/,
    },
  },
];
