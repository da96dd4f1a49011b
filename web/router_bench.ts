import { Router } from "./router.ts";

const router = new Router<string>();
for (let index = 0; index < 50; index++) {
  router.add("GET", `/api/things${index}`, "list");
  router.add("GET", `/api/things${index}/:id/parts/:part`, "part");
}

Deno.bench("`Router.match()` finds a static path among 100 routes", () => {
  router.match("GET", "/api/things42");
});

Deno.bench("`Router.match()` reads two parameters", () => {
  router.match("GET", "/api/things42/7/parts/wheel")!.params;
});
