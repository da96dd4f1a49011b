import type { Middleware } from "../../web/context.ts";
import { Access, type AccessOptions } from "../stack/access.ts";
import type { Service } from "../stack/service.ts";

/**
 * The rules of a console that has no password until one of its services needs a login. A client can
 * cause that at any time, as by etcd's `auth enable`, and the console reaches each service from within.
 */
export class ConsoleAccess extends Access {
  readonly #options: Omit<AccessOptions, "password">;
  readonly #services: () => readonly Service[];
  readonly #makePassword: () => string;
  #checkPassword: Middleware | undefined;

  /** @param makePassword Is called once, when the console needs a password. */
  constructor(
    options: Omit<AccessOptions, "password">,
    services: () => readonly Service[],
    makePassword: () => string,
  ) {
    super(options);
    this.#options = options;
    this.#services = services;
    this.#makePassword = makePassword;
  }

  /** Takes a password if any of these services needs a login. */
  async update(services: readonly Service[] = this.#services()): Promise<void> {
    if (this.#checkPassword !== undefined) return;
    const needs = await Promise.all(services.map((service) => service.needsLogin?.()));
    if (!needs.includes(true)) return;

    this.#checkPassword ??= new Access({ ...this.#options, password: this.#makePassword() })
      .middleware().at(-1);
  }

  /** Only the service whose page is requested is asked, so that a busy one holds up no other page. */
  override middleware(): Middleware[] {
    const checkLogin: Middleware = async (c, next) => {
      const path = `/${c.path.split("/")[1]}`;
      await this.update(this.#services().filter(({ page }) => page?.path === path));
      return await (this.#checkPassword ? this.#checkPassword(c, next) : next());
    };
    return [...super.middleware(), checkLogin];
  }
}
