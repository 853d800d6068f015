%% Closes this broker's connections that consume from a queue which no longer exists, and prints those queues.
%% It acts on what two runs in a row have found. No function lists a channel's queues, so it reads the map of
%% consumers in the channel's state. A busy broker is asked for two seconds at most.
Deadline = erlang:monotonic_time(millisecond) + 2000,
Consumed = fun(Channel) ->
               try
                   [amqqueue:get_name(Q) || State <- tuple_to_list(sys:get_state(Channel, 200)),
                                            element(1, State) =:= ch,
                                            Field <- tuple_to_list(State), is_map(Field),
                                            {Q, _} <- maps:values(Field), element(1, Q) =:= amqqueue]
               catch exit:_ -> []
               end
           end,
Lost = [{Channel, Name} || Channel <- rabbit_channel:list_local(),
                           erlang:monotonic_time(millisecond) < Deadline,
                           Name <- Consumed(Channel), rabbit_amqqueue:lookup(Name) =:= {error, not_found}],
Before = persistent_term:get(fournines_lost_consumers, []),
persistent_term:put(fournines_lost_consumers, Lost),
Lasting = [Each || Each <- Lost, lists:member(Each, Before)],
Close = fun(Channel) ->
            [{connection, Connection}] = rabbit_channel:info(Channel, [connection]),
            rabbit_networking:close_connection(Connection, "its queue no longer exists")
        end,
[spawn(fun() -> Close(Channel) end) || {Channel, _} <- Lasting],
io:format("~s", [lists:join(" ", [element(4, Name) || {_, Name} <- Lasting])]).
