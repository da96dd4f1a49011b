/** A service for the tests of threads. `/wait` blocks its thread until the test opens a gate. */
import { App } from "../../../web/mod.ts";
import { listenHttp } from "../listen.ts";
import { ManagedService } from "../managed_service.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../service.ts";

export const GATE_PORT = { name: "gate", port: 0, defaultPort: 0, option: "--gate-port" };
/** The cells of the array that the test shares with the service. */
export const [STARTS, IS_WAITING, IS_OPEN] = [0, 1, 2];

export function gateService(cells: Int32Array): Service {
  return new class extends ManagedService {
    readonly name = "gate";
    readonly description = "Waits.";
    readonly page: ConsolePage = {
      path: "/gate",
      title: "Gate",
      mount(console) {
        const scripts = [console.asset("gate.js", "// gate")];
        console.template("<h1>{{.}}</h1>");
        console.get("/", (c) => console.render(c, "<Gate>", { scripts }));
        console.handle("/echo", (request) => new Response(request.body, { status: 201 }));
      },
    };
    #server: AsyncDisposable | undefined;

    protected override async open(context: ServiceContext): Promise<Endpoint[]> {
      Atomics.add(cells, STARTS, 1);
      const app = new App();
      app.get("/", (c) => c.text("hello"));
      app.get("/wait", (c) => {
        Atomics.store(cells, IS_WAITING, 1);
        while (Atomics.load(cells, IS_OPEN) === 0) Atomics.wait(cells, IS_OPEN, 0, 10);
        return c.text("opened");
      });
      app.get("/fail", (c) => {
        this.ended();
        return c.text("failed");
      });
      app.get("/fill", () => {
        for (const kept = [];;) kept.push(new Array(100_000).fill(0.5));
      });
      app.get("/forget", (c) => {
        Promise.reject(new Error("forgotten"));
        return c.text("forgot");
      });
      const server = this.#server = await listenHttp(context, GATE_PORT, app.fetch);
      return [{ label: "HTTP", url: `http://127.0.0.1:${server.port}/` }];
    }

    stats(): Record<string, number> {
      return { gates: 1 };
    }

    protected override async close(): Promise<void> {
      await this.#server?.[Symbol.asyncDispose]();
    }
  }();
}
