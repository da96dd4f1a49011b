import { assertEquals } from "@std/assert";
import { retry } from "@std/async";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { succeeds } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { Items } from "./_test_service.ts";
import { grpcClient, GrpcServer } from "./mod.ts";

const CALLS = IS_SOAK ? 5000 : 1500;
const hasNginx = succeeds("nginx", "-v");

// By default nginx ends a connection after 1,000 requests.
ifAllowed.test(
  `${CALLS} calls at once pass through nginx${hasNginx ? "" : " (ignored: nginx is missing)"}`,
  {
    ignore: !hasNginx,
  },
  async () => {
    await using server = await new GrpcServer().add(Items, { get: (call) => call.request })
      .start({ port: 0 });
    const folder = await Deno.makeTempDir();
    const path = `${folder}/nginx.sock`;
    const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
      .map((kind) => `${kind}_temp_path ${folder}/${kind};`).join(" ");
    await Deno.writeTextFile(
      `${folder}/nginx.conf`,
      `daemon off; master_process off; pid ${folder}/pid; events {}
    http {
      access_log off; ${temporary}
      server { listen unix:${path} http2; location / { grpc_pass 127.0.0.1:${server.port}; } }
    }`,
    );
    const args = ["-e", `${folder}/error.log`, "-c", `${folder}/nginx.conf`];
    const nginx = new Deno.Command("nginx", { args, stderr: "null" }).spawn();
    try {
      await retry(async () => (await Deno.connect({ transport: "unix", path })).close(), {
        minTimeout: 20,
        maxTimeout: 200,
        maxAttempts: 600,
      });
      await using client = grpcClient(Items, `unix:${path}`);
      const items = Array.from({ length: CALLS }, (_, i) => ({ text: `${i}` }));
      assertEquals(await Promise.all(items.map((item) => client.get(item))), items);
    } finally {
      nginx.kill();
      await nginx.status;
      await Deno.remove(folder, { recursive: true });
    }
  },
);
