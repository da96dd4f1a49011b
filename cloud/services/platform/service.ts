import { join } from "@std/path";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import { checkOptions } from "../../../_internal/options.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import { shellWord } from "../../stack/program.ts";
import type { ConsolePage, Service, ServiceContext } from "../../stack/service.ts";
import { type PlatformClient, PlatformError } from "../../platform/internal.ts";
import { PLATFORM } from "./definition.ts";

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const CLIENT = new URL("../../platform/platform_client.ts", import.meta.url);

const TEMPLATE = `
<div class="page-head"><h1>Platform</h1></div>
<section class="panel">
{{- if .summary}}
<div class="panel-head"><h2>{{.summary}}</h2></div>
<p class="muted">The cluster's own console has replicas, releases and logs. For its address, run <code>{{.command}}</code></p>
{{- if .apps}}
<div class="table-wrap"><table>
<thead><tr><th scope="col">Application</th><th scope="col">Ready</th><th scope="col" class="num">Release</th></tr></thead>
<tbody>
{{- range .apps}}
<tr><td>{{.name}}</td><td><span class="badge" data-tone="{{.tone}}">{{.ready}} of {{.wanted}}</span></td><td class="num">{{.release}}</td></tr>
{{- end}}
</tbody></table></div>
{{- end}}
{{- else}}
<div class="empty"><strong>No cluster runs</strong><p>Start one with <code>{{.command}}</code></p></div>
{{- end}}
</section>
`;

/** Options of {@linkcode platformService}. */
export interface PlatformServiceOptions {
  /** A node's data folder. [default: `$GROUNDWORK_PLATFORM_DATA`, or `platform` in the stack's] */
  data?: string;
}

/** The stack's console may have no password, so it shows neither the cluster's token nor its logs. */
async function viewOf(data: string): Promise<object> {
  const command = (verb: string) => commandLine(`platform ${verb} --data ${shellWord(data)}`);
  const stopped = { summary: "", command: command("init") };
  if (!await Deno.stat(join(data, "node.json")).catch(() => false)) return stopped;
  const module: { PlatformClient: typeof PlatformClient } = await import(CLIENT.href);
  try {
    await using client = await module.PlatformClient.connect({ data });
    const { nodes, apps } = await client.status();
    const healthy = nodes.filter(({ state }) => state === "healthy");
    return {
      summary: `Healthy nodes: ${healthy.length} of ${nodes.length}`,
      command: command("console"),
      apps: apps.map((app) => ({ ...app, tone: app.ready < app.wanted ? "warn" : "ok" })),
    };
  } catch (error) {
    if (error instanceof PlatformError && error.code === "unavailable") return stopped;
    throw error;
  }
}

/** A page of the console that lists the applications of a platform's cluster. It has no port, and only reads. */
export function platformService(options: PlatformServiceOptions = {}): Service {
  const { data } = checkOptions("platformService()", options, { data: "string" });
  let folder = "";
  const page: ConsolePage = {
    ...PLATFORM.page,
    mount(console) {
      console.template(TEMPLATE);
      console.get("/", async (c) => console.render(c, await viewOf(folder)));
    },
  };
  return new class extends DefinedService {
    readonly page = page;

    protected override open(context: ServiceContext): [] {
      folder = data ??
        (Deno.env.get("GROUNDWORK_PLATFORM_DATA") || join(context.dataDir, this.name));
      return [];
    }

    protected override close(): void {}
  }(PLATFORM);
}
