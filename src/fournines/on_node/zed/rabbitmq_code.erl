%% Load all of RabbitMQ's modules in one step. Erlang evaluates this at boot, before RabbitMQ starts.
%% Otherwise each of 950 modules is loaded on first use, and Erlang pauses to copy its code tables each time.
%% That is half of the start time (measured with RabbitMQ 3.10 and Erlang 25). Modules not found here are
%% still loaded on demand.
Modules =
    fun Modules([], Found) -> lists:append(maps:values(Found));
        Modules([Name | Rest], Found) when is_map_key(Name, Found) -> Modules(Rest, Found);
        Modules([Name | Rest], Found) ->
            case file:consult(code:where_is_file(atom_to_list(Name) ++ ".app")) of
                {ok, [{application, Name, Keys}]} ->
                    Modules(proplists:get_value(applications, Keys, []) ++ Rest,
                            Found#{Name => proplists:get_value(modules, Keys, [])});
                _ -> Modules(Rest, Found#{Name => []})
            end
    end,
%% The VM that starts epmd, and that of rabbitmqctl stop, inherit the same environment.
case init:get_argument(boot) of
    {ok, [["start_sasl"]]} -> code:ensure_modules_loaded(Modules([rabbit, rabbitmq_prelaunch, mnesia], #{}));
    _ -> not_the_broker
end.
