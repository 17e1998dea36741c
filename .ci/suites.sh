# What .ci/run and .ci/long share: installing programs, and running a list of suites.
# shellcheck shell=bash

# These limits only end a hang. A slow or crowded machine must not reach them.
# A suite may take 20 minutes on fast cores, and a lifetime takes four times as long on slow ones.
readonly INSTALL_SECONDS_MAX=900 SUITE_SECONDS_MAX=4800
readonly CONDA_FOLDER=${XDG_CACHE_HOME:-$HOME/.cache}/evenkeel-ci

# Installs those of the named Debian packages that are missing.
debian() {
  command -v dpkg-query >/dev/null || { echo "not a Debian system: install $* yourself"; return; }
  local missing=() package as_root=()
  for package in "$@"; do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing+=("$package")
  done
  ((${#missing[@]} == 0)) && return
  ((EUID != 0)) && as_root=(sudo -n)
  echo "installing ${missing[*]}"
  # shellcheck disable=SC2016
  timeout $INSTALL_SECONDS_MAX "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive sh -c \
    'apt-get update -qq && apt-get install -y -qq --no-install-recommends "$@" >/dev/null' \
    sh "${missing[@]}" </dev/null || echo "could not install ${missing[*]}"
}

# conda PACKAGE PROGRAM...: installs a package of conda-forge, and puts these programs on the PATH.
conda() {
  local package=$1 prefix=$CONDA_FOLDER/${1/=/-}
  shift
  # The marker is written last, so an interrupted install starts again.
  if [[ ! -e $prefix/installed ]]; then
    command -v micromamba >/dev/null || { echo "no micromamba here: install $* yourself"; return; }
    echo "installing $package"
    rm -rf "$prefix"
    timeout $INSTALL_SECONDS_MAX micromamba create -y -q -p "$prefix" --override-channels -c conda-forge "$package" </dev/null >/dev/null ||
      { echo "could not install $package"; return; }
    touch "$prefix/installed"
  fi
  link_programs "$prefix" "$@"
}

# pypi REQUIREMENT PROGRAM...: the same for a package of PyPI, in a virtual environment of its own.
pypi() {
  local package=$1 prefix=$CONDA_FOLDER/${1/==/-}
  shift
  if [[ ! -e $prefix/installed ]]; then
    echo "installing $package"
    { python3 -m venv --clear "$prefix" && timeout $INSTALL_SECONDS_MAX "$prefix/bin/pip" install -q "$package"; } </dev/null ||
      { echo "could not install $package"; return; }
    touch "$prefix/installed"
  fi
  link_programs "$prefix" "$@"
}

java_and_maven() {
  command -v javac >/dev/null || debian default-jdk-headless
  command -v mvn >/dev/null || debian maven
}

sdk_toolchains() {
  java_and_maven
  command -v go >/dev/null || conda go=1.27 go gofmt
  python3 -c 'import ensurepip' 2>/dev/null || debian python3-venv
}

link_programs() {
  local prefix=$1 program
  shift
  mkdir -p "$CONDA_FOLDER/bin"
  for program in "$@"; do ln -sf "$prefix/bin/$program" "$CONDA_FOLDER/bin/"; done
  [[ $PATH == "$CONDA_FOLDER/bin:"* ]] || PATH=$CONDA_FOLDER/bin:$PATH
}

outputs=$(mktemp -d)
trap 'rm -rf "$outputs"' EXIT
passed=0 failed=0 summary=() running='' background=''

# timeout gives a suite a process group of its own, which the terminal's Ctrl-C does not reach.
stop() {
  local pid
  for pid in $running $background; do kill -TERM "$pid" 2>/dev/null; wait "$pid"; done
  exit "$1"
}
trap 'stop 130' INT
trap 'stop 143' TERM HUP

# suite NAME COMMAND: runs one suite. The output of one that fails stays in $outputs/NAME.
suite() {
  local name=$1 command=$2 start=$SECONDS code line
  # A background subshell outlives a script that got SIGKILL, and must start no further suite.
  kill -0 $$ 2>/dev/null || exit 137
  echo "=== $name: $command"
  exec 3> >(tee "$outputs/$name")
  local tee=$!
  # No trap runs if this script gets SIGKILL, so the kernel ends the suite then.
  setpriv --pdeathsig TERM timeout --kill-after=10 $SUITE_SECONDS_MAX bash -c "$command" </dev/null >&3 2>&1 3>&- &
  running=$!
  exec 3>&-
  wait $running
  code=$? running=''
  # tee ends with the suite, unless a process that the suite left behind holds its pipe open.
  timeout 2 tail --pid=$tee --sleep-interval=0.05 --follow /dev/null
  # After the limit, SIGKILL is timeout's. Before it, the machine may have run out of memory.
  ((code == 137 && SECONDS - start >= SUITE_SECONDS_MAX)) && code=124
  case $code in
  0) line="PASS $name ($((SECONDS - start)) s)" && rm -f "$outputs/$name" ;;
  124) line="FAIL $name ($((SECONDS - start)) s: timeout)" ;;
  *) line="FAIL $name ($((SECONDS - start)) s: exit code $code)" ;;
  esac
  if ((code == 0)); then ((passed += 1)); else ((failed += 1)); fi
  echo "$line"
  summary+=("$line")
  return $code
}

# in_background FUNCTION: runs the function's suites at the lowest priority, on the CPU time that the
# caller's next suites leave idle. `finish` waits for them, and prints their output.
in_background() {
  (
    trap 'stop 143' TERM
    renice -n 19 -p $BASHPID >/dev/null
    passed=0 failed=0 summary=()
    "$1"
    printf '%s\n' "$passed" "$failed" "${summary[@]}" >"$outputs/.background-results"
  ) >"$outputs/.background-output" 2>&1 &
  background=$!
}

# Waits for the suites in the background, and adds their results to the summary.
join_background() {
  # The numbers of passed and of failed suites, then their lines. This default stays if the background was killed.
  local results=(0 1 'FAIL background (killed before its suites had ended)')
  wait "$background" && mapfile -t results <"$outputs/.background-results"
  background=''
  cat "$outputs/.background-output"
  passed=$((passed + results[0])) failed=$((failed + results[1]))
  summary+=("${results[@]:2}")
}

readonly REPEATED_LINES=60 FAILURE_LINES=24
# Picks from vitest's output each failed test, with the first and last lines of its error. An error
# that quotes a command's output has the cause in its last lines, just before the stack.
# shellcheck disable=SC2016
readonly ERROR_ENDS='
  /^ FAIL / { print; n = 0; within = 1; next }
  within && /^ ❯ / { for (i = n > 5 ? n - 2 : 3; i <= n; i++) print line[i]; within = 0 }
  within && NF { line[++n] = $0; if (n <= 2) print }'

# Repeats the failures, since CI systems often keep only the end of a log, and exits. The last line
# is "N passed, N failed", counting suites.
finish() {
  local output
  [[ -z $background ]] || join_background
  for output in "$outputs"/*; do
    [[ -f $output ]] || continue
    echo "=== the end of ${output##*/} once more"
    tail -n $REPEATED_LINES "$output"
  done
  for output in "$outputs"/*; do
    [[ -f $output ]] || continue
    echo "=== what failed in ${output##*/}"
    sed 's/\x1b\[[0-9;]*m//g' "$output" | awk "$ERROR_ENDS" | head -n $FAILURE_LINES | cut -c1-300
  done
  echo "=== $SECONDS s in all"
  printf '%s\n' "${summary[@]}"
  echo "$passed passed, $failed failed"
  exit $((failed > 0))
}
