/**
 * Runs the runtime on a kernel that has cgroups v2 and AppArmor. `GROUNDWORK_KERNEL` names its image,
 * such as `boot/vmlinuz-*` of Debian's `linux-image-cloud-amd64`.
 */
import { assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import { IS_SOAK, setting } from "../../../_internal/testing/settings.ts";
import { makeRootfs, obstacle, shell } from "../_test_sandbox.ts";

const kernel = setting("GROUNDWORK_KERNEL");
const isPossible = IS_SOAK && kernel !== undefined &&
  await obstacle() === undefined &&
  isInstalled("qemu-system-x86_64") && isInstalled("apparmor_parser") && isInstalled("cpio");
const NEEDS = " (needs soak, GROUNDWORK_KERNEL, QEMU, apparmor_parser and cpio)";

// pivot_root() cannot leave an initramfs, so a mount of it becomes the root first.
const INIT = `#!/bin/sh
if [ "$1" != again ]; then mkdir /new; mount --bind / /new; cd /new; mount --move . /; exec chroot . /init again; fi
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t devtmpfs devtmpfs /dev
mount -t cgroup2 cgroup2 /sys/fs/cgroup; mount -t securityfs securityfs /sys/kernel/security
dd if=/profile of=/sys/kernel/security/apparmor/.load bs=1M
HOME=/tmp NO_COLOR=1 deno run -A --v8-flags=--single-threaded /guest.js
poweroff -f
`;

ifAllowed.test(`The runtime works with cgroups v2 and AppArmor${isPossible ? "" : NEEDS}`, {
  ignore: !isPossible,
}, async () => {
  using folder = temporaryFolder();
  const root = `${folder.path}/root`, deno = Deno.execPath();
  await makeRootfs(root);
  await makeRootfs(`${root}/rootfs`);
  Deno.writeTextFileSync(`${root}/init`, INIT, { mode: 0o755 });
  Deno.writeTextFileSync(
    `${folder.path}/profile`,
    "profile confined flags=(attach_disconnected) {\n file,\n deny /etc/passwd r,\n}\n",
  );
  // The guest is slow, so its Deno gets JavaScript.
  const output = await shell(
    `mkdir proc sys dev; cp ${deno} bin/deno; cp -L --parents $(ldd ${deno} | grep -o '/[^ ]*') .
    ${deno} bundle -q --no-config -o guest.js ${
      new URL("./_test_guest.ts", import.meta.url).pathname
    }
    apparmor_parser -Q -K --config-file /dev/null -S ../profile > profile; find . | cpio --quiet -o -H newc > ../initramfs
    qemu-system-x86_64 -accel tcg -cpu max -m 1536 -nic none -nographic -no-reboot -kernel ${kernel} -initrd ../initramfs -append 'console=ttyS0 quiet panic=-1 no_timer_check mitigations=off'`,
    root,
  );
  assertStringIncludes(output, "all checks passed");
});
