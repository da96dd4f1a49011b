/** The web console of a project's stack, whose servers come and go. */
import { Mutex } from "../../_internal/sync/mutex.ts";
import { serviceNamed } from "../services/catalog.ts";
import { CONSOLE, loadService } from "../services/load_services.ts";
import { Access } from "../stack/access.ts";
import { movePage } from "../stack/mounting.ts";
import type { Endpoint, Service, ServiceContext } from "../stack/service.ts";
import { ConsoleAccess } from "./console_access.ts";
import { endpointWithLogin, madeUpPassword, urlWithLogin } from "./console_password.ts";
import type { Host } from "./host.ts";
import type { HostedContainer } from "./hosted_container.ts";

type Control = NonNullable<ServiceContext["control"]>;

/** Stands in the console for a server that does not run. */
function stoppedService({ spec }: HostedContainer): Service {
  const { title, description } = serviceNamed(spec.server!.kind);
  const name = spec.service ?? spec.name;
  const refuse = () =>
    Promise.reject(new Error(`${name} is started and stopped with its container`));
  return {
    name,
    title,
    description,
    state: "stopped",
    endpoints: [],
    start: refuse,
    stop: refuse,
  };
}

/** Runs the console, with a password of its own: that of a stack would replace those of its servers. */
export class ProjectConsole {
  readonly #host: Host;
  readonly #control: Control;
  readonly #stopped = new WeakMap<HostedContainer, Service>();
  readonly #mutex = new Mutex();
  #isWanted = false;
  #password: string | undefined;
  #isPasswordChosen = false;
  /** The container that the user has last stopped in the console. */
  #held: HostedContainer | undefined;
  #running: { service: Service; members: Service[]; password: string | undefined } | undefined;

  constructor(host: Host, control: Control) {
    this.#host = host;
    this.#control = (name, action) => {
      const container = this.#servers().find(({ spec }) => spec.service === name);
      if (container === undefined) return Promise.reject(new Error("there is no such service"));
      if (action === "stop") this.#held = container;
      return control(name, action);
    };
    host.follow((container, action) => {
      if (container === this.#held && (action === "start" || action === "destroy")) {
        this.#held = undefined;
      }
    });
  }

  /** Whether a server was stopped here and waits for its start, so that the stack must not end. */
  get isWaiting(): boolean {
    return this.#held !== undefined;
  }

  /** Its address, if it runs. */
  get url(): string | undefined {
    return this.#running?.service.endpoints[0]?.url;
  }

  /** Its address with the password, if it has one. */
  get loginUrl(): string | undefined {
    const password = this.#running?.password;
    return this.url && password !== undefined ? urlWithLogin(this.url, password) : this.url;
  }

  /** Adds a password that was made up to the console's endpoints. The user's own stays a secret. */
  addLogin(endpoint: Endpoint): Endpoint {
    if (this.#isPasswordChosen) return endpoint;
    return endpointWithLogin(endpoint, this.url, this.#running?.password);
  }

  /** Has it run from now on. Without a password, it makes one up as soon as a server has one. */
  show(password: string | undefined): Promise<void> {
    this.#isWanted = true;
    this.#password = password ?? this.#password;
    this.#isPasswordChosen ||= password !== undefined;
    return this.update();
  }

  /** Starts it anew if the servers have changed, since it mounts their pages as it starts. */
  update(): Promise<void> {
    return this.#mutex.run(async () => {
      if (!this.#isWanted) return;
      const members = this.#servers().map((container) => this.#serviceOf(container));
      if (this.#servers().some((container) => this.#host.folders.memberOf(container)?.hasLogin)) {
        this.#password ??= madeUpPassword(this.#host.folders.dataDir);
      }

      const old = this.#running;
      const hasSameMembers = old?.members.length === members.length &&
        members.every((member) => old.members.includes(member));
      if (hasSameMembers && old.password === this.#password) return;
      this.#running = undefined;
      if (old !== undefined) await this.#host.folders.stack.remove(old.service, 0);
      await this.#start(members, this.#password);
    });
  }

  /** Returns the containers that have a server, in the order of the file. */
  #servers(): HostedContainer[] {
    return this.#host.containers().filter(({ spec }) =>
      spec.compose && spec.server && spec.server.joins === undefined
    )
      .sort((a, b) => a.spec.compose!.position - b.spec.compose!.position);
  }

  #serviceOf(container: HostedContainer): Service {
    if (!this.#stopped.has(container)) this.#stopped.set(container, stoppedService(container));
    return this.#host.folders.memberOf(container) ?? this.#stopped.get(container)!;
  }

  /** The first server of a kind has its usual path, and each further one that path with its name. */
  #offerPages(): void {
    for (const alike of Map.groupBy(this.#servers(), ({ spec }) => spec.server!.kind).values()) {
      const suffixes = new Set<string>();
      for (const container of alike) {
        const name = container.spec.service ?? container.spec.name;
        let suffix = suffixes.size === 0 ? "" : `-${name.toLowerCase().replace(/[^a-z0-9]/g, "-")}`;
        if (suffixes.has(suffix)) suffix += `-${suffixes.size}`;
        suffixes.add(suffix);

        const member = this.#host.folders.memberOf(container);
        const page = member?.service.page;
        if (member === undefined || page === undefined) continue;
        const title = alike.length > 1 ? `${page.title} · ${name}` : page.title;
        member.page = { ...movePage(page, page.path + suffix), title };
      }
    }
  }

  async #start(members: Service[], password: string | undefined): Promise<void> {
    this.#offerPages();
    const service = await loadService(CONSOLE, {}, false);
    const running = { service, members, password };
    const makePassword = (): string =>
      running.password = this.#password = madeUpPassword(this.#host.folders.dataDir);
    const access = password === undefined
      ? new ConsoleAccess({}, () => members, makePassword)
      : new Access({ password });
    if (access instanceof ConsoleAccess) await access.update();

    await this.#host.folders.stack.add(service, {
      access,
      control: this.#control,
      services: [...members, service],
    });
    this.#running = running;
  }
}
