// @ts-nocheck: tests need no type annotations
/** The middleware and the ways of responding from which the test of several users draws. */
export const JWT = { algorithm: "HS256", key: "a key of thirty-two characters or more" };

const pass = (_c, next) => next();
const encode = (text) => new TextEncoder().encode(text);

/** Each admits every user. They are named as the exports are. */
export const MIDDLEWARE = {
  basicAuth: (web) => web.basicAuth({ verify: (name, password) => name === password }),
  bearerAuth: (web) => web.some(web.bearerAuth({ token: "unsent" }), pass),
  bodyLimit: (web) => web.bodyLimit({ maxBytes: 1_000 }),
  Bulkhead: (web) => new web.Bulkhead({ maxConcurrent: 1, maxQueued: 99 }).middleware(),
  compress: (web) => web.compress({ thresholdBytes: 4 }),
  cookies: (web) => web.cookies(),
  cors: (web) => web.cors({ origin: ["https://ada.test", "https://bob.test"] }),
  csrf: (web) => web.csrf({ trustedOrigins: ["https://ada.test", "https://bob.test"] }),
  etag: (web) => web.etag(),
  every: (web) => web.every(web.requestId(), pass),
  except: (web) => web.except((c) => !c.req.header("origin"), web.secureHeaders()),
  fromHono: (web) => web.fromHono(pass),
  httpMetrics: (web) => web.httpMetrics(new web.Metrics()),
  ipRules: (web) => web.ipRules({ allow: ["loopback"] }),
  jwtAuth: (web) => web.jwtAuth({ ...JWT, token: (c) => c.req.header("x-token") }),
  language: (web) => web.language({ supported: ["en", "de"] }),
  LoadShedder: (web) => new web.LoadShedder().middleware(() => "critical"),
  logger: (web) => web.logger({ write() {} }),
  // It wraps the whole application.
  methodOverride: () => pass,
  rateLimit: (web) => web.rateLimit(new web.TokenBucket(999, 999)),
  recovery: (web) => web.recovery(),
  requestId: (web) => web.requestId(),
  secureHeaders: (web) => web.secureHeaders(),
  session: (web) => web.session({ keys: [JWT.key] }),
  MemorySessionStore: (web) => web.session({ store: new web.MemorySessionStore(), name: "stored" }),
  some: (web) => web.some(() => false, pass),
  timeout: (web) => web.timeout({ timeoutMs: 600_000 }),
  timing: (web) => web.timing(),
  trace: (web) => web.trace(new web.Tracer({ exporter: { export() {} } })),
  "a write to c.res": () => async (c, next) => {
    await next();
    c.res.headers.append("x-origins", c.req.header("origin") ?? "none");
  },
};

async function* names(visit, wrap = (name) => name) {
  // Nobody can wait for the `pull()` of a stream that was cancelled.
  using _running = visit.way.endsWith("(stream)") ? undefined : visit.running();
  try {
    yield wrap(visit.see("a generator"));
    await visit.work();
    yield wrap(visit.see("a generator"));
  } finally {
    visit.see("a generator's end");
  }
}

function readable(visit) {
  const source = names(visit, encode);
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await source.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => visit.seeNoOther("a stream's cancel()"),
  }, { highWaterMark: 0 });
}

/** These meet their fate in the middle of the body. */
export const STREAMS = {
  "c.stream(function)": (c, visit) =>
    c.stream(async (writer) => {
      writer.signal.addEventListener("abort", () => visit.see("a writer's abort"));
      for await (const name of names(visit)) await writer.write(name);
    }),
  "c.stream(iterable)": (c, visit) => c.stream(names(visit)),
  "c.stream(stream)": (c, visit) => c.stream(readable(visit)),
  "c.sse(function)": (c, visit) =>
    c.sse(async (stream) => {
      for await (const data of names(visit)) await stream.send({ data });
    }),
  "c.sse(iterable)": (c, visit) => c.sse(names(visit, (data) => ({ data }))),
  "c.body(stream)": (c, visit) => c.body(readable(visit)),
  "Response(stream)": (_c, visit) =>
    new Response(readable(visit), { headers: { "content-type": "text/plain" } }),
};

/** `shared` lives as long as the application, as a module's constants do. */
export const RESPONSES = {
  "c.text()": (c, { user }) => c.text(user),
  "c.html()": (c, { user }) => c.html(`<p>${user}`),
  "c.json()": (c, { user }) => c.json({ user }),
  "c.json(init)": (c, { user }, { shared }) =>
    c.json({ user }, shared.init ??= { status: 201, headers: new Headers({ "x-init": "1" }) }),
  "c.body()": (c, { user }) => c.body(encode(user)),
  "c.redirect()": (c, { user }) => c.redirect(`/${user}`),
  "c.notFound()": (c) => c.notFound(),
  "c.file()": (c, { user }, { folder }) => {
    c.attachment(`${user}.txt`);
    return c.file(`${folder}/page`);
  },
  "c.res": (c, _visit, { shared }) => void (c.res = shared.assigned ??= new Response(null)),
  "c.waitUntil()": (c, visit) => {
    const running = visit.running();
    const work = visit.work().then(() => visit.see("background work"));
    c.waitUntil(work.finally(() => running[Symbol.dispose]()));
    return c.body(null, 202);
  },
  "Response(text)": (_c, { user }) => new Response(user),
  "Response.json()": (_c, { user }) => Response.json({ user }),
  "a constant": (_c, _visit, { shared }) => shared.empty ??= new Response(null, { status: 204 }),
  "a constant redirect": (_c, _visit, { shared }) =>
    shared.redirect ??= Response.redirect("https://example.test/"),
  "a cached c.body()": (c, _visit, { shared }) => shared.body ??= c.body(null, 202),
  "a cached clone": (c, _visit, { shared }) => (shared.json ??= c.json([1])).clone(),
  "a thrown constant": (_c, _visit, { shared }) => {
    throw shared.thrown ??= new Response(null, { status: 409 });
  },
  "a constant HttpError": (_c, _visit, { shared, web }) => {
    throw shared.error ??= new web.HttpError(410, "Gone", { headers: new Headers({ a: "b" }) });
  },
  "another application": (c, visit, { web }) =>
    new web.App().all("/*", (inner) => inner.text(visit.see("an inner handler")))
      .fetch(new Request(c.req.url), c.info),
  redirectToHttps: (c, _visit, { web }) => web.redirectToHttps()(c.req, c.info),
  staticFiles: (c, _visit, { web, folder }) =>
    web.staticFiles({ root: folder })(c, () => c.notFound()),
  validate: (c, { user }, { web }) =>
    web.validate({ query: (query) => query }, () => c.json({ user }))(c),
};

export function createApp({ web, folder }, { layers, loginAt }, findVisit) {
  const visitOf = (c) => findVisit(c.query("visit"));
  const tools = { web, folder, shared: {} };
  const middleware = layers.map((name) => MIDDLEWARE[name](web));
  middleware.splice(loginAt, 0, (c, next) => visitOf(c).logIn(next));

  const app = new web.App({ logError: (_error, c) => visitOf(c).seeNoOther("logError") });
  app.use(...middleware);

  app.ws("/socket", (socket, c) => {
    const visit = visitOf(c);
    visit.see("WebSocket");
    socket.onMessage(async () => {
      using _running = visit.running();
      await visit.work();
      socket.send(visit.see("a socket's listener"));
    });
  }, { origins: "*" });

  app.all("/page", async (c) => {
    const visit = visitOf(c);
    using _running = visit.running();
    c.signal.addEventListener("abort", () => visit.seeNoOther("a request's abort"));
    if (c.method === "POST") c.header("x-body", await c.req.text());
    c.header("x-variables", JSON.stringify([c.get("username"), c.get("jwt"), c.get("language")]));
    if (!visit.isGuest) {
      c.get("session")?.set("user", visit.user);
      c.setCookie(visit.user, "here");
    }

    if (visit.way in RESPONSES) await visit.work();
    visit.see(visit.way);
    return (RESPONSES[visit.way] ?? STREAMS[visit.way])(c, visit, tools);
  });

  return layers.includes("methodOverride") ? web.methodOverride(app.fetch) : app.fetch;
}
