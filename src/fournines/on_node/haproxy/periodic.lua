-- Runs a function of the other scripts periodically, whatever errors it raises.
--
-- HAProxy would end a task at its first error, and start it again only at the next reload.
--
-- HAProxy loads it first, with lua-load. Installed as /usr/lib/fournines/periodic.lua.

function run_periodically(name, pause_ms, step)
    core.register_task(function()
        local logged
        while true do
            core.msleep(pause_ms)
            local succeeded, problem = pcall(step)
            problem = not succeeded and tostring(problem) or nil
            if problem and problem ~= logged then
                core.log(core.err, string.format("Lua task %s failed, and goes on: %s", name, problem))
            end
            logged = problem
        end
    end)
end
