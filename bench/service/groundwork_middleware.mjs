/** One route behind the middleware that the first argument names, for `../web/middleware.ts`. */
import * as web from "@groundwork/std/web";
import process from "node:process";
import { HOST, ORIGIN, PAGE, PORT, SECRET } from "./contract.mjs";

const MIDDLEWARE = {
  requestId: () => web.requestId(),
  logger: () => web.logger(),
  cors: () => web.cors({ origin: [ORIGIN] }),
  secureHeaders: () => web.secureHeaders(),
  etag: () => web.etag(),
  jwtAuth: () => web.jwtAuth({ algorithm: "HS256", key: SECRET }),
  session: () => web.session(),
  compress: () => web.compress(),
  rateLimit: () => web.rateLimit(new web.TokenBucket(1e6, 1e6)),
};

const name = process.argv[2];
const app = new web.App();
if (name !== "none") app.use(MIDDLEWARE[name]());

app.get("/", (c) => c.json(PAGE));
app.get("/login", (c) => {
  c.get("session")?.set("user", 1);
  return c.json(PAGE);
});
web.serve({ hostname: HOST, port: PORT }, app);
