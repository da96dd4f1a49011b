/** One route behind the plugin that the first argument names, for `../web/middleware.ts`. */
import Fastify from "fastify";
import process from "node:process";
import { HOST, ORIGIN, PAGE, PORT, SECRET } from "./contract.mjs";
import { ID_OPTIONS, logOptions, logResponse, requireToken, sendId } from "./fastify_hooks.mjs";

const name = process.argv[2];
const app = Fastify({ requestId: ID_OPTIONS, logger: logOptions() }[name]);

function register(plugin, options = {}) {
  return app.register(import(`@fastify/${plugin}`), options);
}

const PLUGINS = {
  requestId: () => app.addHook("onRequest", sendId),
  logger: () => app.addHook("onResponse", logResponse),
  cors: () => register("cors", { origin: [ORIGIN] }),
  secureHeaders: () => register("helmet", { contentSecurityPolicy: false }),
  etag: () => register("etag"),
  jwtAuth: () => register("jwt", { secret: SECRET }).addHook("onRequest", requireToken),
  session() {
    register("cookie");
    return register("session", { secret: SECRET, rolling: false, cookie: { secure: false } });
  },
  compress: () => register("compress"),
  rateLimit: () => register("rate-limit", { max: 1e6, timeWindow: 1_000 }),
};
if (name !== "none") await PLUGINS[name]();

app.get("/", () => PAGE);
app.get("/login", (request) => {
  request.session?.set("user", 1);
  return PAGE;
});
await app.listen({ host: HOST, port: PORT });
