"""Installs the programs that Debian 12 lacks. A function with @part installs its programs unless they are already
there, and returns the folder that contains them."""

import functools
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
WORK = ROOT / "build-deployment"
KUBERNETES = "1.34.3"
LAST_RELEASE = "c293ce44"  # 0.8.0


def must(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, **options)
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))} has failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def part(name, programs):
    def decorate(install):
        @functools.wraps(install)
        def installed():
            folder = WORK / name
            if not (folder / "complete").exists():
                print(f"installing {name}", flush=True)
                shutil.rmtree(folder, ignore_errors=True)
                folder.mkdir(parents=True)
                install(folder)
                (folder / "complete").touch()
            return folder / programs
        return installed
    return decorate


@part(f"kubernetes-{KUBERNETES}", "env/bin")
def kubernetes(folder):
    conda = next(filter(shutil.which, ("micromamba", "mamba", "conda")), None)
    if not conda:
        sys.exit("Kubernetes comes from conda-forge: install micromamba, mamba or conda first")
    must(conda, "create", "--yes", "--prefix", folder / "env", "--override-channels", "--channel", "conda-forge",
         f"kubernetes-server={KUBERNETES}", f"kubernetes-client={KUBERNETES}")


@part("etcd-3.5", "usr/bin")
def etcd(folder):
    """Unpacks Debian 13's etcd from this machine's mirror. The machine's apt sources and packages do not change."""
    if not debian_mirrors():
        sys.exit("etcd 3.5 comes from Debian 13, but apt knows no mirror of Debian: run apt-get update")
    keys = "/usr/share/keyrings/debian-archive-keyring.gpg"
    (folder / "sources.list").write_text(f"deb [signed-by={keys}] {debian_mirrors()[0]} trixie main\n")
    (folder / "lists/partial").mkdir(parents=True)
    apt = ["apt-get", f"-oDir::Etc::SourceList={folder}/sources.list", "-oDir::Etc::SourceParts=-",
           f"-oDir::State::Lists={folder}/lists", f"-oDir::Cache={folder}", "-oDir::State::Status=/dev/null"]
    must(*apt, "update")
    must(*apt, "download", "etcd-server", "etcd-client", cwd=folder)
    for package in folder.glob("*.deb"):
        must("dpkg-deb", "--extract", package, folder)


def debian_mirrors():
    return must("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split()


@part(f"vesper-{LAST_RELEASE}", "build/apps")
def last_release(folder):
    """Builds its vesperd from this repository's history."""
    must(ROOT / "apps/install-packages", "build")
    must("git", "-C", ROOT, "archive", "--output", folder / "source.tar", LAST_RELEASE)
    must("tar", "xf", "source.tar", cwd=folder)
    must("meson", "setup", "build", "-Doptimization=0", "-Ddebug=false", "-Dwerror=false", "-Dunity=on",
         "-Dunity_size=52", cwd=folder)
    must("ninja", "-C", folder / "build", "apps/vesperd")
