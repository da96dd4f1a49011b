// The same for ES modules. An error that is thrown would come after the one about a missing export, but
// a specifier that names no package is reported first.
import "groundwork was installed from Git, and its build script has not run. Allow its `prepare` script and install it again, or install the tarball of `deno task pack`";
