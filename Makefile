# The demos and tests install what they need: Debian packages with this machine's apt, and Python packages from
# hash-pinned locks with its pip configuration.

PYTHON ?= python3
VENV   := .venv
BIN    := $(VENV)/bin
RUN_STAMP := $(VENV)/.installed-run
DEV_STAMP := $(VENV)/.installed-dev
CLIENT_STAMP := $(VENV)/.installed-client

# Many container images set this, and the hundreds of processes that tests start would each compile everything.
unexport PYTHONDONTWRITEBYTECODE

# The extra Debian packages that this run's goals need. The target `packages` installs all of them in one step.
TESTING := $(filter test test-long test-packages python-packages,$(MAKECMDGOALS))
EXTRA_PACKAGES := $(if $(filter-out python-packages,$(TESTING)),tests) $(if $(filter test-long,$(TESTING)),long)

# Succeeds where lab tests can run. Otherwise it prints the reason.
HAVE_LAB := { grep -qsx ID=debian /etc/os-release || ! echo "no lab here: this is not Debian"; } && $(BIN)/fournines lab check

.PHONY: help demo demo-cloud demo-active-passive tempest client test test-long unit lab-image upstream-images \
	check golden reference bench-plan packages test-packages python-packages lock clean

help:
	@echo "make demo        build examples/three-controllers.yaml in a lab, power off the VIP holder, report"
	@echo "make demo-cloud  build examples/cloud.yaml in a lab, boot an instance, power off a controller, report"
	@echo "make demo-active-passive   like demo, with examples/guide-two-node.yaml: Pacemaker, DRBD and fencing;"
	@echo "                 RELEASE=zed runs it on Debian 12"
	@echo "make tempest     run Tempest's smoke tests against the running lab; REGEX=... runs a subset"
	@echo "make client      install the openstack client into $(BIN)"
	@echo "make test        what CI runs: checks, unit tests and the quick lab tests"
	@echo "make test-long   all other tests; AREA=a,b runs some areas, and AREA=list gives their times"
	@echo "make unit        checks and unit tests only"
	@echo "make check       lint, types and import contracts"
	@echo "make golden      regenerate the expected rendered files; review the diff"
	@echo "make reference   regenerate docs/reference from the code"
	@echo "make bench-plan  compare a no-op plan with Ansible on the same end state"
	@echo "make lock        re-pin the Python packages"
	@echo "make clean       remove the virtual environment and build output; for labs, use fournines lab down"

demo: packages $(RUN_STAMP)
	@scripts/demo

demo-cloud: packages $(RUN_STAMP) $(CLIENT_STAMP)
	@scripts/demo-cloud

demo-active-passive: packages $(RUN_STAMP)
	@scripts/demo active-passive "$$RELEASE"

tempest: packages $(RUN_STAMP)
	@$(BIN)/fournines lab tempest --regex "$$REGEX"

client: $(CLIENT_STAMP)

# One lab at a time: on two cores, a second one makes health checks time out.
test: python-packages
	$(MAKE) --jobs 2 --assume-old=packages unit upstream-images lab-image
	@if $(HAVE_LAB); then $(BIN)/pytest -m "lab and not long" --durations 10; \
	else echo "skipped: all tests in tests/lab"; fi

test-long: python-packages
	$(BIN)/pytest -m long --area "$$AREA" --record --durations 10

unit: check
	$(BIN)/pytest -m "not lab and not long" --numprocesses 2 --dist worksteal

# Uses the CPU time that the unit tests leave.
lab-image: $(DEV_STAMP)
	@if $(HAVE_LAB); then nice -n 19 $(BIN)/fournines lab image examples/three-controllers.yaml; fi

# For tests/upstream, which run last and would otherwise wait for them.
upstream-images: $(DEV_STAMP)
	PYTHONPATH=tests nice -n 19 $(BIN)/python -m upstream.images

check: $(DEV_STAMP)
	$(BIN)/ruff check --no-cache .
	$(BIN)/mypy
	$(BIN)/lint-imports --no-cache

golden: $(DEV_STAMP)
	$(BIN)/pytest tests/golden tests/cluster/test_timers.py tests/layers/openstack/test_artifacts.py tests/inventory \
		--golden-update

reference: $(DEV_STAMP)
	$(BIN)/python scripts/reference

bench-plan: packages $(DEV_STAMP)
	$(BIN)/python benchmarks/plan/run.py

packages:
	@scripts/install-packages $(EXTRA_PACKAGES)

test-packages: packages

$(BIN)/python: | packages
	$(PYTHON) -m venv $(VENV)

$(RUN_STAMP): requirements.lock pyproject.toml | $(BIN)/python
	$(BIN)/python -m pip install --quiet --require-hashes -r requirements.lock
	$(BIN)/python -m pip install --quiet --no-deps --no-build-isolation -e .
	@touch $@

$(DEV_STAMP): requirements-dev.lock $(RUN_STAMP)
	$(BIN)/python -m pip install --quiet --require-hashes -r requirements-dev.lock
	@touch $@

# After the other Python packages, because pip has no lock.
$(CLIENT_STAMP): requirements-client.lock | $(RUN_STAMP) $(if $(TESTING),$(DEV_STAMP))
	$(BIN)/python -m pip install --quiet --require-hashes -r requirements-client.lock
	@touch $@

python-packages: $(DEV_STAMP) $(CLIENT_STAMP)

lock: $(DEV_STAMP)
	scripts/lock

clean:
	rm -rf $(VENV) dist build .mypy_cache .ruff_cache .pytest_cache .hypothesis
	find src tests benchmarks scripts -name __pycache__ -type d -prune -exec rm -rf {} +
